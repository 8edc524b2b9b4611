{% macro wanted(names) %}{% for name in names | split(" ") %}<p:{{ name }}>true</p:{{ name }}>{% endfor %}{% endmacro %}
<{{ root }} xmlns="{{ ns }}" xmlns:p="urn://x-artifacts-rgu/ps-passport-light-commons/{{ settings.version }}" xmlns:f="urn://x-artifacts-rgu/package-common-filters-light/1.0.3">
  {% if fields.authority %}<responsibleRGUStateStructureId>{{ fields.authority }}</responsibleRGUStateStructureId>{% endif %}
  {% if fields.from %}<ssnFilter><f:from>{{ fields.from }}</f:from></ssnFilter>{% endif %}
  <packagePart>
    <f:offset>{{ settings.first_offset + ((fields.page or 1) - 1) * settings.page_size }}</f:offset>
    <f:limit>{{ settings.page_size }}</f:limit>
  </packagePart>
  <statuses><status>PUBLISHED</status></statuses>
  <psPassportFilter>
    {# The schema spells сlassificator with a Cyrillic first letter. #}
    {{ wanted("shortTitle responsibleRGUStateStructure responsibleOrganization administrativeLevel category сlassificator url status") }}
    {{ wanted("createDate startPublishDate endPublishDate typicalServiceTemplate participants") }}
    <p:services>
      {{ wanted("groundForAction result") }}
      <p:serviceTargets>
        {{ wanted("executionTime url payments lifeEvents recipientCategories inDocuments") }}
        <p:inDocumentGroups>{{ wanted("title inDocuments") }}</p:inDocumentGroups>
        <p:targetScenarios>{{ wanted("outDocuments") }}</p:targetScenarios>
      </p:serviceTargets>
    </p:services>
  </psPassportFilter>
</{{ root }}>
