<request xmlns="{{ ns }}">
  <requestInfo>
    <passportRFSeries>{{ fields.series }}</passportRFSeries>
    <passportRFNumber>{{ fields.number }}</passportRFNumber>
  </requestInfo>
</request>
