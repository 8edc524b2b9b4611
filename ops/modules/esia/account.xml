{# A PLACEHOLDER for confirming and restoring: the namespace and the order of elements are Okno's own. #}
{% import "common.xml" as common %}
{% if (fields.mode or "") == "email" and not fields.email %}{{ fail("укажите электронную почту, на которую придёт пароль") }}{% endif %}
<{{ root }} xmlns="{{ ns }}">
  {{ common.head(fields, settings) }}
  {% if fields.snils %}<snils>{{ fields.snils | snils }}</snils>{% endif %}
  {{ common.name(fields) }}
  {% if fields.gender %}<gender>{{ fields.gender }}</gender>{% endif %}
  {% if fields.birth_date %}<birthDate>{{ fields.birth_date | day }}</birthDate>{% endif %}
  {% if fields.birth_place %}<birthPlace>{{ fields.birth_place }}</birthPlace>{% endif %}
  {% if fields.citizenship %}<citizenship>{{ fields.citizenship | upper }}</citizenship>{% endif %}
  {{ common.document(fields, settings, "") }}
  {{ common.contacts(fields) }}
  {% if root == "ESIARecoverRequest" %}
    <mode>{{ fields.mode or "mobile" }}</mode>
    <checkSnils>{{ settings.check_snils }}</checkSnils>
  {% endif %}
</{{ root }}>
