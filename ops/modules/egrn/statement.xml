{% set base = "http://rosreestr.ru/services/v" ~ settings.statement_version %}
<EGRNRequest xmlns="{{ ns }}" xmlns:c="{{ base }}/TStatementCommons" xmlns:s="{{ base }}/commons/Subjects" xmlns:o="{{ base }}/commons/TObject" _id="{{ about.id }}">
  <header>
    <c:actionCode>659511111112</c:actionCode>
    <c:statementType>558630200000</c:statementType>
    <c:creationDate>{{ about.now }}</c:creationDate>
  </header>
  <declarant _id="declarant">
    <s:other>
      <s:name>{{ settings.sender_name }}</s:name>
      <s:inn>{{ settings.sender_inn }}</s:inn>
      <s:ogrn>{{ settings.sender_ogrn }}</s:ogrn>
      <s:kpp>{{ settings.sender_kpp }}</s:kpp>
      <s:regDate>{{ settings.sender_registered_on }}</s:regDate>
    </s:other>
    <s:declarantKind>{{ settings.declarant_kind }}</s:declarantKind>
  </declarant>
  <requestDetails>
    <requestEGRNDataAction>
      <extractDataAction>
        <object>
          <o:objectTypeCode>{{ settings.objects[fields.object] }}</o:objectTypeCode>
          <o:cadastralNumber><o:cadastralNumber>{{ fields.cadastral_number | replace(" ", "") | replace("-", ":") }}</o:cadastralNumber></o:cadastralNumber>
        </object>
        <requestType>{{ fields.extract }}</requestType>
      </extractDataAction>
    </requestEGRNDataAction>
  </requestDetails>
  <deliveryDetails>
    <c:resultDeliveryMethod><c:recieveResultTypeCode>webService</c:recieveResultTypeCode></c:resultDeliveryMethod>
  </deliveryDetails>
  <statementAgreements>
    <c:persDataProcessingAgreement>01</c:persDataProcessingAgreement>
    <c:actualDataAgreement>01</c:actualDataAgreement>
  </statementAgreements>
</EGRNRequest>
