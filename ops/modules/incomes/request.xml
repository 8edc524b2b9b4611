<DOHFLNARequest xmlns="{{ ns }}" Id="PERSONAL_SIGNATURE" ИдЗапрос="{{ about.id }}" ОтчетГод="{{ fields.year }}">
  <СвФЛ ДатаРожд="{{ fields.birth_date }}">
    <ФИОФЛ FamilyName="{{ fields.last_name }}" FirstName="{{ fields.first_name }}"{% if fields.middle_name %} Patronymic="{{ fields.middle_name }}"{% endif %}/>
    <УдЛичн DocumentCode="{{ settings.documents[fields.document] }}" SeriesNumber="{{ ((fields.series or "") ~ " " ~ fields.number) | trim }}"/>
  </СвФЛ>
</DOHFLNARequest>
