{% import "common.xml" as common %}
<ESIAFindAccountRequest xmlns="{{ ns }}" xmlns:t="urn://mincomsvyaz/esia/commons/rg_sevices_types/{{ ns | split("/") | last }}">
  {{ common.head(fields, settings) }}
  {{ common.name(fields) }}
  {{ common.document(fields, settings, "t:") }}
  {{ common.contacts(fields) }}
  {% if fields.snils %}<snils>{{ fields.snils | snils }}</snils>{% endif %}
</ESIAFindAccountRequest>
