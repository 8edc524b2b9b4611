<c:FamilyName>{{ fields.last_name }}</c:FamilyName>
<c:FirstName>{{ fields.first_name }}</c:FirstName>
{% if fields.middle_name %}<c:Patronymic>{{ fields.middle_name }}</c:Patronymic>{% endif %}
