<ESIARegisterRequest xmlns="{{ ns }}" xmlns:t="urn://mincomsvyaz/esia/commons/rg_sevices_types/{{ settings.version }}">
  <RoutingCode>{{ settings.routing }}</RoutingCode>
  <SnilsOperator>{{ fields.operator_snils | snils }}</SnilsOperator>
  <ra>{{ settings.ra }}</ra>
  <snils>{{ fields.snils | snils }}</snils>
  <lastName>{{ fields.last_name }}</lastName>
  <firstName>{{ fields.first_name }}</firstName>
  {% if fields.middle_name %}<middleName>{{ fields.middle_name }}</middleName>{% endif %}
  <gender>{{ fields.gender }}</gender>
  <birthDate>{{ fields.birth_date | day }}</birthDate>
  <doc>
    <t:type>{{ settings.documents[fields.document] or fail("с таким документом ЕСИА не регистрирует") }}</t:type>
    {% if fields.series %}<t:series>{{ fields.series | replace(" ", "") }}</t:series>{% endif %}
    <t:number>{{ fields.number | replace(" ", "") }}</t:number>
    {% if fields.issuer_code %}<t:issueId>{{ fields.issuer_code | digits }}</t:issueId>{% endif %}
    <t:issueDate>{{ fields.issued_on | day }}</t:issueDate>
    {% if fields.issued_by %}<t:issuedBy>{{ fields.issued_by }}</t:issuedBy>{% endif %}
  </doc>
  {% if fields.email %}<email>{{ fields.email }}</email>{% endif %}
  <mobile>+7({{ (fields.phone | digits)[1:4] }}){{ (fields.phone | digits)[4:] }}</mobile>
  <citizenship>{{ fields.citizenship | upper }}</citizenship>
  <mode>mobile</mode>
  {% if fields.birth_place %}<birthPlace>{{ fields.birth_place }}</birthPlace>{% endif %}
</ESIARegisterRequest>
