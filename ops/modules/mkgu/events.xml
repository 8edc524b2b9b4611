<EventsRequest xmlns="{{ ns }}">
  <vendor id="{{ fields.vendor }}"/>
  <events><event foreign-id="{{ fields.foreign_id }}">
    <mobile>{{ fields.mobile }}</mobile>
    <authority id="{{ fields.authority }}"/>
    <service id="{{ fields.service }}"/>
    {% if fields.procedure %}<procedure id="{{ fields.procedure }}"/>{% endif %}
    <okato>{{ fields.okato }}</okato>
    <received-date>{{ fields.received_date }}</received-date>
  </event></events>
</EventsRequest>
