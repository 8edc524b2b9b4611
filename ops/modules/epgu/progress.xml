{% set state = fields.state | replace("_", "-") %}
<ProgressResponse xmlns="{{ ns }}">
  <orderNumber>{{ fields.number }}</orderNumber>
  <status>{{ state }}</status>
  <statusText>{{ settings.texts[state] }}</statusText>
  {% if fields.at %}<statusDate>{{ fields.at }}</statusDate>{% endif %}
  {% if fields.deadline %}<deadline>{{ fields.deadline }}</deadline>{% endif %}
  {% if fields.office %}<office>{{ fields.office }}</office>{% endif %}
</ProgressResponse>
