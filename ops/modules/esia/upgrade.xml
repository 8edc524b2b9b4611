{% import "common.xml" as common %}
<ESIARegisterBySimplifiedRequest xmlns="{{ ns }}" xmlns:t="urn://mincomsvyaz/esia/commons/rg_sevices_types/{{ ns | split("/") | last }}">
  {{ common.head(fields, settings) }}
  <snils>{{ fields.snils | snils }}</snils>
  {{ common.name(fields) }}
  <gender>{{ fields.gender }}</gender>
  <birthDate>{{ fields.birth_date | day }}</birthDate>
  <birthPlace>{{ fields.birth_place }}</birthPlace>
  <citizenship>{{ fields.citizenship | upper }}</citizenship>
  {{ common.document(fields, settings, "t:") }}
  {% if fields.address %}
    <addressRegistration>
      <t:type>PRG</t:type>
      <t:addressStr>{{ fields.address }}</t:addressStr>
      <t:zipCode>{{ fields.postcode or fail("укажите почтовый индекс или оставьте адрес пустым") }}</t:zipCode>
    </addressRegistration>
  {% endif %}
  {{ common.mobile(fields) }}
  <mode>mobile</mode>
</ESIARegisterBySimplifiedRequest>
