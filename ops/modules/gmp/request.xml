{# All six queries. The period's last day counts, so it ends when the next day begins. #}
{% set version = ns | split("/") | last %}
<x:{{ root }} xmlns:x="{{ ns }}"
    xmlns:sc="http://roskazna.ru/gisgmp/xsd/SearchConditions/{{ version }}"
    xmlns:com="http://roskazna.ru/gisgmp/xsd/Common/{{ version }}"
    Id="G_{{ about.id }}" timestamp="{{ about.now }}" senderIdentifier="{{ settings.sender }}" senderRole="{{ settings.role }}"
    {% if settings.originator %}originatorId="{{ settings.originator }}"{% endif %}
>
  <com:Paging pageNumber="{{ fields.page or 1 }}" pageLength="{{ settings.page_length }}"/>
  <sc:{{ with.conditions }} kind="{{ with.kind }}">
    {% if with.by == "uin" %}
    <sc:ChargesConditions><sc:SupplierBillID>{{ fields.uin }}</sc:SupplierBillID></sc:ChargesConditions>
    {% else %}
    <sc:PayersConditions>
      {% if fields.payers is string %}{{ fail("payers — список идентификаторов") }}{% endif %}
      {% for payer in fields.payers %}<sc:PayerIdentifier>{{ payer }}</sc:PayerIdentifier>{% endfor %}
      <com:TimeInterval startDate="{{ fields.from }}T00:00:00.000{{ about.zone }}"
                        endDate="{{ fields.to | next_day }}T00:00:00.000{{ about.zone }}"/>
    </sc:PayersConditions>
    {% endif %}
  </sc:{{ with.conditions }}>
</x:{{ root }}>
