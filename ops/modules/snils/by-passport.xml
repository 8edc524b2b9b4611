{# The schema takes only Russian letters, digits and a few marks for the issuer, so others, such as №, become spaces. #}
{% set issuer %}{% for c in fields.issued_by %}{{ c if c | lower in "абвгдеёжзийклмнопрстуфхцчшщъыьэюя0123456789-,." else " " }}{% endfor %}{% endset %}
<SnilsByAdditionalDataRequest xmlns="{{ ns }}" xmlns:c="urn://x-artefacts-smev-gov-ru/supplementary/commons/{{ settings.commons_version }}">
  {% include "name.xml" %}
  <BirthDate>{{ fields.birth_date }}</BirthDate>
  <Gender>{{ fields.sex }}</Gender>
  <c:PassportRF>
    <c:Series>{{ fields.series }}</c:Series>
    <c:Number>{{ fields.number }}</c:Number>
    <c:IssueDate>{{ fields.issued_on }}</c:IssueDate>
    <c:Issuer>{{ issuer | split | join(" ") }}</c:Issuer>
  </c:PassportRF>
</SnilsByAdditionalDataRequest>
