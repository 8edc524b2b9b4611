{# A PLACEHOLDER: the elements are Okno's own. Fields: /usr/share/doc/okno/administrator/feeds.md. #}
{% macro time(at) %}{{ at[:10] }} {{ at[11:-3] if at is endingwith(":00") else at[11:] }}{% endmacro %}
{% set details = fields.details or {} %}
{% set links = fields.links or {} %}
<FactRequest xmlns="{{ ns }}">
  <Sender>{{ settings.sender }}</Sender>
  <Fact id="{{ fields.id }}" type="{{ settings.types[fields.type] }}" at="{{ fields.at }}">
    <Office>{{ settings.offices[fields.office] or fields.office }}</Office>
    {% for number, source in settings.attributes[fields.type] | dictsort %}
      {% set how = source | split(":") | first %}
      {% set name = source | split(":") | last %}
      {% if how == "id" %}
        {% set value = fields.id %}
      {% elif how == "at" %}
        {% set value = time(fields.at) %}
      {% elif how == "link" %}
        {% set value = links[name] or "" %}
      {% elif how == "code" %}
        {% set value = settings.codes[name ~ "." ~ (details[name] or "")] or settings.codes[name ~ ".other"] or "" %}
      {% elif not details[name] %}
        {% set value = "" %}
      {% elif how == "time" %}
        {% set value = time(details[name]) %}
      {% else %}
        {% set value = settings.codes[name ~ "." ~ details[name]] or details[name] %}
      {% endif %}
      {% if value %}<Attribute number="{{ number }}">{{ value }}</Attribute>{% endif %}
    {% endfor %}
  </Fact>
</FactRequest>
