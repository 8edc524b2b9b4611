<request xmlns="{{ ns }}">
  <statementFile><fileName>app_1.xml</fileName></statementFile>
  <file><fileName>app_1.xml.sig</fileName></file>
  <requestType>111300003000</requestType>
</request>
