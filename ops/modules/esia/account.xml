<{{ root }} xmlns="{{ ns }}">
  <RoutingCode>{{ settings.routing }}</RoutingCode>
  <SnilsOperator>{{ fields.operator_snils | snils }}</SnilsOperator>
  <ra>{{ settings.ra }}</ra>
  <snils>{{ fields.snils | snils }}</snils>
  <lastName>{{ fields.last_name }}</lastName>
  <firstName>{{ fields.first_name }}</firstName>
  {% if fields.middle_name %}<middleName>{{ fields.middle_name }}</middleName>{% endif %}
  <doc>
    <type>{{ settings.documents[fields.document] or fail("такого документа ЕСИА не знает") }}</type>
    {% if fields.series %}<series>{{ fields.series | replace(" ", "") }}</series>{% endif %}
    <number>{{ fields.number | replace(" ", "") }}</number>
  </doc>
  {% if fields.phone %}<mobile>+7({{ (fields.phone | digits)[1:4] }}){{ (fields.phone | digits)[4:] }}</mobile>{% endif %}
</{{ root }}>
