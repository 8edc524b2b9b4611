{% macro file(element, name) %}
  <{{ element }}>
    <IsUnstructuredFormat>{{ name is endingwith ".sig" }}</IsUnstructuredFormat>
    <IsZippedPacket>true</IsZippedPacket>
    <fileName>{{ name }}</fileName>
  </{{ element }}>
{% endmacro %}
{% set parts = fields.cadastral_number | replace(" ", "") | replace("-", ":") | split(":") | list %}
{% if parts | length != 4 or parts | map("digits") | select | list != parts %}
  {{ fail("кадастровый номер — это четыре числа через двоеточие, например 50:00:0000000:1") }}
{% endif %}
<Request xmlns="{{ ns }}">
  {# The first number of a cadastral number is the cadastral district, which is taken for the region. #}
  <region>{{ settings.regions[parts[0]] or parts[0] | int }}</region>
  <externalNumber>{{ about.id }}</externalNumber>
  <senderType>{{ settings.sender_type }}</senderType>
  <actionCode>659511111112</actionCode>
  <Attachment>
    <IsMTOMAttachmentContent>true</IsMTOMAttachmentContent>
    {{ file("RequestDescription", "request.xml") }}
    {{ file("Statement", "app_1.xml") }}
    {{ file("File", "app_1.xml.sig") }}
    {{ file("File", "request.xml.sig") }}
  </Attachment>
</Request>
