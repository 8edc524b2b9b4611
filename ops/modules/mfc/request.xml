<ResultRequest xmlns="{{ ns }}">
  <From>{{ settings.sender }}</From>
  <To>{{ fields.to }}</To>
  <SenderCase>{{ fields.number }}</SenderCase>
  {% if fields.their_number %}<RecipientCase>{{ fields.their_number }}</RecipientCase>{% endif %}
  <Service>{{ fields.service }}</Service>
  <Applicant>{{ fields.applicant }}</Applicant>
  <Outcome>{{ fields.outcome }}</Outcome>
  <Text>{{ fields.text }}</Text>
</ResultRequest>
