{# A case's first status creates the order; later ones update it. Fields: /usr/share/doc/okno/administrator/feeds.md. #}
{% set what = "CreateOrdersRequest" if fields.first else "UpdateOrdersRequest" %}
{% set who = fields.applicant %}
{% macro name() %}
  <lastName>{{ who.last_name }}</lastName>
  <firstName>{{ who.first_name }}</firstName>
  {% if who.middle_name %}<middleName>{{ who.middle_name }}</middleName>{% endif %}
  <citizenship>{{ settings.citizenships[who.citizenship] or fail("в citizenships модуля epgu нет кода страны " ~ who.citizenship) }}</citizenship>
{% endmacro %}
<ElkOrderRequest xmlns="{{ ns }}" env="{{ settings.env }}">
  <{{ what }}><orders><order>
    {% if not fields.first %}
      <orderNumber>{{ fields.number }}</orderNumber>
    {% elif who.ogrn and who.ogrn | length == 13 %}
      <organization><ogrn_inn_UL><ogrn>{{ who.ogrn }}</ogrn></ogrn_inn_UL></organization>
    {% elif who.ogrn %}
      <organization><ogrn_inn_IP><ogrn>{{ who.ogrn }}</ogrn><inn>{{ who.inn or fail("у предпринимателя не указан ИНН") }}</inn></ogrn_inn_IP></organization>
    {% elif who.snils %}
      <user><userDocSnils><snils>{{ who.snils | snils }}</snils>{{ name() }}</userDocSnils></user>
    {% elif who.inn %}
      <user><userDocInn><INN>{{ who.inn }}</INN>{{ name() }}</userDocInn></user>
    {% else %}
      <user><userPersonalDoc>
        <PersonalDocType>1</PersonalDocType>
        <series>{{ who.series }}</series>
        <number>{{ who.number }}</number>
        {{ name() }}
      </userPersonalDoc></user>
    {% endif %}
    <senderKpp>{{ settings.sender_kpp }}</senderKpp>
    <senderInn>{{ settings.sender_inn }}</senderInn>
    {% if fields.first %}
      {% set target = settings.targets[fields.service] or fields.target or settings.targets.other or "" %}
      {% if not (target ~ "") | trim("0") %}
        {{ fail("для услуги " ~ fields.service ~ " не указан код цели в ФРГУ: добавьте его в targets модуля epgu") }}
      {% endif %}
      <serviceTargetCode>{{ target }}</serviceTargetCode>
      <userSelectedRegion>{{ settings.region }}</userSelectedRegion>
      <orderNumber>{{ fields.number }}</orderNumber>
      <requestDate>{{ fields.accepted_at }}</requestDate>
      <OfficeInfo>
        <OfficeName>{{ fields.office_name }}</OfficeName>
        <ApplicationAcceptance>{{ settings.acceptance }}</ApplicationAcceptance>
      </OfficeInfo>
    {% endif %}
    <statusHistoryList><statusHistory>
      <status>{{ settings.statuses[fields.state] or fail("в statuses нет состояния " ~ fields.state) }}</status>
      <IsInformed>true</IsInformed>
      <statusDate>{{ fields.at }}</statusDate>
    </statusHistory></statusHistoryList>
  </order></orders></{{ what }}>
</ElkOrderRequest>
