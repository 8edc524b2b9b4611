{% import "common.xml" as common %}
<RatesRequest xmlns="{{ ns }}">
  <vendor id="{{ fields.vendor }}"/>
  <forms><form foreign-id="{{ fields.foreign_id }}">
    <data>
      <user id="{{ fields.user }}"/>
      {{ common.service(fields) }}
      <date>{{ fields.date }}</date>
      {{ common.received(fields, about) }}
      <okato>{{ fields.okato }}</okato>
    </data>
    <rates>
      {% for rate in fields.rates %}<rate indicator-id="{{ rate.indicator_id }}" value-id="{{ rate.value_id }}"/>{% endfor %}
    </rates>
  </form></forms>
</RatesRequest>
