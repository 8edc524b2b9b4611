{# The tax service writes a passport as 00 00 000001. #}
{% set series = fields.series or "" %}
{% set series = (series | digits)[:2] ~ " " ~ (series | digits)[2:] if fields.document == "passport" else series %}
<FNSINNSingularRequest xmlns="{{ ns }}" xmlns:c="urn://x-artefacts-fns-inn/commons/4.0.0" ИдЗапрос="{{ about.id }}">
  <СведЮЛ НаимОрг="{{ settings.sender_name }}" ИННЮЛ="{{ settings.sender_inn }}" ОГРН="{{ settings.sender_ogrn }}"/>
  <СведФЛ ДатаРожд="{{ fields.birth_date }}"{% if fields.birth_place %} МестоРожд="{{ fields.birth_place }}"{% endif %}>
    <c:ФИО Фамилия="{{ fields.last_name }}" Имя="{{ fields.first_name }}"{% if fields.middle_name %} Отчество="{{ fields.middle_name }}"{% endif %}/>
    <c:УдЛичнФЛ КодВидДок="{{ settings.documents[fields.document] }}" СерНомДок="{{ (series ~ " " ~ fields.number) | trim }}"
      {% if fields.issued_on %}ДатаДок="{{ fields.issued_on }}"{% endif %}
      {% if fields.issued_by %}ВыдДок="{{ fields.issued_by }}"{% endif %}/>
  </СведФЛ>
</FNSINNSingularRequest>
