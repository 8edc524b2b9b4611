{% set by = with.ogrn if fields.ogrn else with.inn %}
<f:{{ root }} xmlns:f="{{ ns }}" ИдДок="{{ about.id }}">
  <f:{{ with.query }}><f:{{ by }}>{{ fields.ogrn or fields.inn }}</f:{{ by }}></f:{{ with.query }}>
</f:{{ root }}>
