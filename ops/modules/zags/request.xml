<{{ root }} xmlns="{{ ns }}" xmlns:t="urn://x-artefacts-zags-{{ with.name }}/types/{{ ns | split("/") | last }}" ИдЗапрос="{{ about.id }}" КолДок="1" ТипАГС="{{ with.act }}">
  <СведОсн КодНормОсн="{{ settings.ground }}"><ПрСведДокОсн>1</ПрСведДокОсн></СведОсн>
  <СведЗапрос ИдДок="{{ about.id }}">
    <СведФЛ>
      <ФИО>
        <t:Фамилия>{{ fields.last_name }}</t:Фамилия>
        <t:Имя>{{ fields.first_name }}</t:Имя>
        {% if fields.middle_name %}<t:Отчество>{{ fields.middle_name }}</t:Отчество>{% else %}<t:ПрОтчество>1</t:ПрОтчество>{% endif %}
      </ФИО>
      <ДатаРождКаленд>{{ fields.birth_date }}</ДатаРождКаленд>
    </СведФЛ>
    <ПрРегионРегАГС>1</ПрРегионРегАГС>
  </СведЗапрос>
</{{ root }}>
