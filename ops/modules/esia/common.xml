{# The parts that the requests share. A field that an older module.toml lacks is left out. #}
{% macro head(fields, settings) %}
  <RoutingCode>{{ settings.routing }}</RoutingCode>
  <SnilsOperator>{{ fields.operator_snils | snils }}</SnilsOperator>
  {% if fields.oid %}<oid>{{ fields.oid }}</oid>{% endif %}
  <ra>{{ settings.ra }}</ra>
{% endmacro %}

{% macro name(fields) %}
  <lastName>{{ fields.last_name }}</lastName>
  <firstName>{{ fields.first_name }}</firstName>
  {% if fields.middle_name %}<middleName>{{ fields.middle_name }}</middleName>{% endif %}
{% endmacro %}

{# `t` is the prefix of the document's parts. #}
{% macro document(fields, settings, t) %}
  <doc>
    <{{ t }}type>{{ settings.documents[fields.document] or fail("такого документа ЕСИА не знает") }}</{{ t }}type>
    {% if fields.series %}<{{ t }}series>{{ fields.series | replace(" ", "") }}</{{ t }}series>{% endif %}
    <{{ t }}number>{{ fields.number | replace(" ", "") }}</{{ t }}number>
    {% if fields.issuer_code and fields.document == "passport" %}<{{ t }}issueId>{{ fields.issuer_code | digits }}</{{ t }}issueId>{% endif %}
    {% if fields.issued_on %}<{{ t }}issueDate>{{ fields.issued_on | day }}</{{ t }}issueDate>{% endif %}
    {% if fields.expires_on and fields.document != "passport" %}<{{ t }}expiryDate>{{ fields.expires_on | day }}</{{ t }}expiryDate>{% endif %}
    {% if fields.issued_by %}<{{ t }}issuedBy>{{ fields.issued_by }}</{{ t }}issuedBy>{% endif %}
  </doc>
{% endmacro %}

{% macro mobile(fields) %}
  {% if fields.phone %}<mobile>+7({{ (fields.phone | digits)[1:4] }}){{ (fields.phone | digits)[4:] }}</mobile>{% endif %}
{% endmacro %}

{% macro contacts(fields) %}
  {% if fields.email %}<email>{{ fields.email }}</email>{% endif %}
  {{ mobile(fields) }}
{% endmacro %}
