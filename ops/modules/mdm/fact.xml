{# Fields: /usr/share/doc/okno/administrator/feeds.md. #}
<FactRequest xmlns="{{ ns }}">
  <Sender>{{ settings.sender }}</Sender>
  <Fact id="{{ fields.id }}"{% if fields.previous %} previous="{{ fields.previous }}"{% endif %}
        type="{{ settings.types[fields.type] }}" at="{{ fields.at }}">
    <Office>{{ settings.offices[fields.office] or fields.office }}</Office>
    {% for name, value in (fields.details or {}) | dictsort %}
      <Detail name="{{ name }}">{{ settings.codes[name ~ "." ~ value] or value }}</Detail>
    {% endfor %}
  </Fact>
</FactRequest>
