{# The parts that both requests share. Fields: /usr/share/doc/okno/administrator/ratings.md. #}
{% macro service(fields) %}
  <authority id="{{ fields.authority }}">{{ fields.authority_name or "" }}</authority>
  <service id="{{ fields.service }}">{{ fields.service_name or "" }}</service>
  {% if fields.procedure %}<procedure id="{{ fields.procedure }}"/>{% endif %}
{% endmacro %}

{# A message that an earlier release queued has only the day. #}
{% macro received(fields, about) %}
  <received-date>{{ fields.received_at or (fields.received_date ~ "T00:00:00" ~ about.zone) }}</received-date>
{% endmacro %}
