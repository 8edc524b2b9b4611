<SnilsByDataRequest xmlns="{{ ns }}" xmlns:c="urn://x-artefacts-smev-gov-ru/supplementary/commons/1.0.1">
  {% include "name.xml" %}
  <Gender>{{ fields.sex }}</Gender>
  <BirthDate>{{ fields.birth_date }}</BirthDate>
</SnilsByDataRequest>
