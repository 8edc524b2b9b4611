<RatesRequest xmlns="{{ ns }}">
  <vendor id="{{ fields.vendor }}"/>
  <forms><form foreign-id="{{ fields.foreign_id }}">
    <data>
      <user id="{{ fields.user }}"/>
      <authority id="{{ fields.authority }}"/>
      <service id="{{ fields.service }}"/>
      {% if fields.procedure %}<procedure id="{{ fields.procedure }}"/>{% endif %}
      <date>{{ fields.date }}</date>
      <received-date>{{ fields.received_date }}</received-date>
      <okato>{{ fields.okato }}</okato>
    </data>
    <rates>
      {% for rate in fields.rates %}<rate indicator-id="{{ rate.indicator_id }}" value-id="{{ rate.value_id }}"/>{% endfor %}
    </rates>
  </form></forms>
</RatesRequest>
