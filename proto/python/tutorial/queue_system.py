"""A queue system that reports a past visit, books another and follows it: queue_system.py CONTEXT OFFICE SYSTEM SERVICE"""

import sys
import uuid
from datetime import UTC, datetime, timedelta

from okno import Client, v1

context, office, system, service = sys.argv[1:]
client, now = Client.from_context(context), datetime.now(UTC)

# 1. Report what happened while the link was down. A real system stores each event with its id until Okno has answered.
visit = [(v1.OUTSIDE_KIND_REGISTERED, 60), (v1.OUTSIDE_KIND_CALLED, 20), (v1.OUTSIDE_KIND_BEGUN, 19), (v1.OUTSIDE_KIND_FINISHED, 9)]
for kind, minutes_ago in visit:
    event = v1.OutsideEvent(system=system, id=str(uuid.uuid4()), ticket="B1", kind=kind, window="1", service=service)
    event.purpose = v1.VISIT_PURPOSE_APPLY
    event.at.FromDatetime(now - timedelta(minutes=minutes_ago))
    ticket = client.call(v1.TellOutsideEventRequest(office=office, event=event)).ticket
print("reported", ticket.day, flush=True)

# 2. Book the first free time, and follow the office's queue from that moment.
days = (str(now.date() + timedelta(days=n)) for n in range(2, 15))
slot = next(slot for day in days for slot in client.call(v1.ListSlotsRequest(office=office, service=service, day=day)).slots)
booked = client.call(v1.BookSlotRequest(office=office, service=service, slot=slot, purpose=v1.VISIT_PURPOSE_APPLY))
print("booked", booked.booking.booking.day, booked.booking.booking.code, flush=True)

# 3. Tell the visitor about each change, until the booking has been used, cancelled or missed.
with client.stream(v1.WatchQueueRequest(office=office, follow=True, resume_token=booked.meta.resume_token)) as updates:
    for booking in (update.booking for update in updates if update.booking.booking == booked.booking.booking):
        print("changed", v1.BookingState.Name(booking.state), v1.BookingHindrance.Name(booking.hindrance), flush=True)
        if booking.state != v1.BOOKING_STATE_BOOKED:
            break
