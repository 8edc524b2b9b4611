<request xmlns="{{ ns }}" Id="ID_{{ about.id }}">
  <birthDate>
    <year>{{ fields.birth_date[:4] }}</year>
    <month>{{ fields.birth_date[5:7] | int }}</month>
    <day>{{ fields.birth_date[8:10] | int }}</day>
  </birthDate>
  {% if fields.snils %}<SNILS>{{ fields.snils }}</SNILS>{% endif %}
  <surname>{{ fields.last_name }}</surname>
  <name>{{ fields.first_name }}</name>
  {% if fields.middle_name %}<patronymicName>{{ fields.middle_name }}</patronymicName>{% endif %}
  <registrationPlace>
    <type>{{ settings.residence_type }}</type>
    <regionCode>{{ fields.region or settings.region }}</regionCode>
    <place>{{ fields.address }}</place>
  </registrationPlace>
</request>
