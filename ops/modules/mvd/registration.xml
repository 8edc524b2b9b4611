{% set version = settings.registration_version %}
{% set paper = {"passport": "russianPassport", "international_passport": "foreignPassport", "birth_certificate": "birthCertificate"}[fields.document] %}
<livingPlaceRegistrationRequest xmlns="{{ ns }}" xmlns:r="urn://mvd/gismu/registration-commons/{{ version }}" xmlns:b="urn://mvd/gismu/basic-types/{{ version }}">
  <r:personInfo>
    <b:lastName>{{ fields.last_name }}</b:lastName>
    <b:firstName>{{ fields.first_name }}</b:firstName>
    {% if fields.middle_name %}<b:middleName>{{ fields.middle_name }}</b:middleName>{% endif %}
    <r:birthDate>{{ fields.birth_date }}</r:birthDate>
  </r:personInfo>
  <r:document>
    <r:{{ paper }}>
      <b:series>{{ fields.series | upper | replace(" ", "") }}</b:series>
      <b:number>{{ fields.number | digits }}</b:number>
      <b:issueDate>{{ fields.issued_on }}</b:issueDate>
    </r:{{ paper }}>
  </r:document>
  <r:regAddressType>LIVING</r:regAddressType>
</livingPlaceRegistrationRequest>
