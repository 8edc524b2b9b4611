<{{ root }} xmlns="{{ ns }}" xmlns:t="urn://x-artefacts-zags-{{ with.name }}/types/{{ ns | split("/") | last }}" ИдЗапрос="{{ about.id }}" КолДок="1" ТипАГС="{{ with.act }}">
  <СведОсн КодНормОсн="{{ settings.ground }}"><ПрСведДокОсн>1</ПрСведДокОсн></СведОсн>
  <СведЗапрос ИдДок="{{ about.id }}">
    {% if fields.record and fields.record_date and fields.record_office %}
      <СведАГС НомерЗапис="{{ fields.record }}"><ДатаЗапис>{{ fields.record_date }}</ДатаЗапис><ОрганЗАГС НаимЗАГС="{{ fields.record_office }}"/></СведАГС>
    {% elif fields.record or fields.record_date or fields.record_office %}
      {{ fail("номер записи, её дату и орган ЗАГС указывают вместе") }}
    {% endif %}
    <СведФЛ{% if fields.snils %} СНИЛС="{{ fields.snils | snils }}"{% endif %}>
      <ФИО>
        <t:Фамилия>{{ fields.last_name }}</t:Фамилия>
        <t:Имя>{{ fields.first_name }}</t:Имя>
        {% if fields.middle_name %}<t:Отчество>{{ fields.middle_name }}</t:Отчество>{% else %}<t:ПрОтчество>1</t:ПрОтчество>{% endif %}
      </ФИО>
      {% if fields.birth_date is startingwith "00." %}
        {% set month = fields.birth_date[3:5] %}
        <ДатаРождДок>
          <t:ПрДень>1</t:ПрДень>
          {% if month == "00" %}<t:ПрМесяц>1</t:ПрМесяц>{% else %}<t:Месяц>{{ month }}</t:Месяц>{% endif %}
          <t:Год>{{ fields.birth_date[6:] }}</t:Год>
        </ДатаРождДок>
      {% else %}
        <ДатаРождКаленд>{{ fields.birth_date }}</ДатаРождКаленд>
      {% endif %}
      {% if fields.passport %}<УдЛичнФЛ КодВидДок="21" СерДок="{{ fields.passport[:2] }} {{ fields.passport[2:4] }}" НомДок="{{ fields.passport[4:] }}"/>{% endif %}
    </СведФЛ>
    {% if fields.region %}<РегионРегАГС>{{ fields.region }}</РегионРегАГС>{% else %}<ПрРегионРегАГС>1</ПрРегионРегАГС>{% endif %}
  </СведЗапрос>
</{{ root }}>
