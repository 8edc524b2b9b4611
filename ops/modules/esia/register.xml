{% import "common.xml" as common %}
<ESIARegisterRequest xmlns="{{ ns }}" xmlns:t="urn://mincomsvyaz/esia/commons/rg_sevices_types/{{ ns | split("/") | last }}">
  {{ common.head(fields, settings) }}
  <snils>{{ fields.snils | snils }}</snils>
  {{ common.name(fields) }}
  <gender>{{ fields.gender }}</gender>
  <birthDate>{{ fields.birth_date | day }}</birthDate>
  {{ common.document(fields, settings, "t:") }}
  {{ common.contacts(fields) }}
  <citizenship>{{ fields.citizenship | upper }}</citizenship>
  <mode>mobile</mode>
  {% if fields.birth_place %}<birthPlace>{{ fields.birth_place }}</birthPlace>{% endif %}
</ESIARegisterRequest>
