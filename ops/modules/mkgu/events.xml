{% import "common.xml" as common %}
<EventsRequest xmlns="{{ ns }}">
  <vendor id="{{ fields.vendor }}"><list-version>{{ settings.list_version }}</list-version></vendor>
  <events><event foreign-id="{{ fields.foreign_id }}">
    <mobile>+{{ fields.mobile | digits }}</mobile>
    {{ common.service(fields) }}
    <okato>{{ fields.okato }}</okato>
    {{ common.received(fields, about) }}
  </event></events>
</EventsRequest>
