<HandOutResponse xmlns="{{ ns }}">
  <OrderNumber>{{ fields.order_number }}</OrderNumber>
  <Code>{{ 0 if fields.accepted else 1 }}</Code>
</HandOutResponse>
