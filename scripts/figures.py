#!/usr/bin/env python3
"""Computes the figures of reports anew from an export of the journal, by the words of docs/administrator/reports.md and no code of Okno.

usage: figures.py EXPORT FROM TO [DIMENSION ...]
EXPORT: what `oknoctl report export` prints. FROM, TO: days such as 2026-11-21.
Prints JSON: {"total": {figure: value}, "rows": {"key|key": {figure: value}}}; a value that there is not is null.
"""
import collections
import datetime
import json
import sys

MINUTE, DAY = 60_000, 86_400_000
ONE_DAY = datetime.timedelta(days=1)
BUCKETS = [(600_000, 10_000), (3_600_000, 30_000), (14_400_000, 120_000)]
CRITERIA = ["time", "queue", "staff", "comfort", "information"]
date = datetime.date.fromisoformat


class Journal:
    """Reads events, and writes down what happened: one dictionary a fact."""

    def __init__(self):
        self.offsets, self.norms, self.owners, self.authorities = {}, {}, {}, {}
        self.cases, self.complaints, self.visits, self.facts = {}, {}, {}, []

    def clock(self, office, at):
        return datetime.datetime(1970, 1, 1) + datetime.timedelta(milliseconds=at, minutes=self.offsets.get(office, 0))

    def note(self, kind, office, line, **more):
        now = self.clock(office, line["at_ms"])
        self.facts.append({"kind": kind, "office": office, "day": now.date(), "hour": now.hour, **more})
        return self.facts[-1]

    def read(self, line):
        event, (kind, _, name) = line["event"], line["entity"].partition("/")
        if event == "office":
            self.offsets[line["office"]] = line["utc_offset_minutes"]
        elif event == "norm":
            self.norms[line["office"]] = line["minutes"]
        elif event == "service":
            self.owners[line["service"]] = line["authority"]
        elif event == "authority":
            self.authorities.update({line[key].casefold(): line["authority"] for key in ("authority", "short", "name")})
        elif event == "ticket":
            self.ticket(name, line)
        elif event == "uncounted":
            if visit := self.visits.pop((name, line["day"], line["number"]), None):
                self.facts.remove(visit)
        elif event == "consultation":
            self.note(event, name, line, day=date(line["day"]), detail=line.get("topic", ""),
                      took=None if line.get("seconds") is None else line["seconds"] * 1000,
                      **{key: line[key] for key in ("service", "officer", "window")})
        elif event == "complaint":
            self.complaints[name] = [self.note(event, line["office"], line, day=date(line["on"]), detail=line["ground"])]
        elif event == "complaint-corrected":
            first = self.complaints[name][0]
            first.update(day=date(line["on"]), detail=line["ground"], hour=self.clock(first["office"], line["at_ms"]).hour)
        elif event == "complaint-ended":
            first, late = self.complaints[name][0], line["deadline"] is not None and line["on"] > line["deadline"]
            ended = self.note(event, first["office"], line, day=date(line["on"]), detail=first["detail"], outcome=line["outcome"], late=late)
            self.complaints[name].append(ended)
        elif event == "complaint-reopened":
            self.facts.remove(self.complaints[name].pop())
        elif event == "marks":
            for criterion, mark in zip(CRITERIA, line["marks"]):
                if mark:
                    self.note("mark", line["office"], line, day=date(line["on"]), hour=0, service=line["service"],
                              detail=criterion, mark=mark, visitor=line["index"])
        elif kind == "case":
            self.case(self.cases.setdefault(name, {"officer": "", "requests": {}}), line)

    def ticket(self, office, line):
        outcome = {"finished": "served", "did-not-come": "did_not_come", "left": "left", "day-over": "unserved"}.get(line["move"])
        if outcome and not line.get("counted_before"):
            wait = None if line["called_first_ms"] is None else max(line["called_first_ms"] - line["waits_from_ms"], 0)
            self.note("visit", office, line, day=date(line["day"]), hour=self.clock(office, line["taken_ms"]).hour,
                      outcome=outcome, wait=wait, norm=self.norms.get(office, 15) * MINUTE, detail=line["purpose"],
                      served=line["served_before_ms"] + max(line["finished_ms"] - line["begun_ms"], 0) if line["begun_ms"] is not None else None,
                      **{key: line[key] for key in ("service", "officer", "window")})
            self.visits[office, line["day"], line["number"]] = self.facts[-1]

    def case(self, case, line):
        event, at = line["event"], line["at_ms"]
        first = len(self.facts)
        who = line["by"].removeprefix("operator/") if line.get("by", "").startswith("operator/") else case["officer"]

        def note(kind, **more):
            office = case["holder" if kind in ("issued", "mark-unclaimed", "storage-over") else "office"]
            return self.note(kind, office, line, **{"service": case["service"], "officer": case["officer"], **more})

        def overdue():
            case["overdue"] = note("overdue", day=date(case["deadline"]) + ONE_DAY, hour=0)

        if event == "opened":
            case.update(office=line["office"], holder=line["office"], service=line["service"], officer=who, route=line.get("route"))
        elif event == "imported":
            case.update(accepted=line["accepted_ms"], accepted_on=date(line["accepted_on"]), deadline=line["deadline"])
            if line["ready_ms"] is not None:
                case["ready"] = line["ready_ms"]
        elif event == "arrived":
            case["holder"] = line["office"]
        elif event == "officer":
            case["officer"] = line["officer"]
        elif event == "procedure-missed":
            note(event, day=date(line["last_day"]) + ONE_DAY, hour=0)
        elif event == "marked" and line["mark"] == "deadline-passed":
            overdue()
        elif event == "marked" and line["mark"] == "storage-over":
            case["storage-over"] = note("storage-over")
        elif event == "step":
            step, today, own = line["step"], self.clock(case["office"], at).date(), {"officer": who, "window": line["window"]}
            moved, case["deadline"] = case.get("deadline") != line["deadline"], line["deadline"]
            case["route"] = line.get("route") or case.get("route")
            if step == "accept":
                case.update(accepted=at, accepted_on=today)
                note("accepted", **own)
            elif step == "register-result":
                case["ready"] = at
            elif step == "make-ready" or (step == "issue" and case["route"] == "issued_by_authority"):
                case["ready"], last = at, date(line["deadline"])
                quick = today <= last and 2 * (today - case["accepted_on"]).days <= max((last - case["accepted_on"]).days, 1)
                note("done", took=at - case["accepted"], late=today > last, quick=quick)
            elif step == "issue":
                note("issued", lay=at - case["ready"] if "ready" in case else None, later=line["from"] == "unclaimed", **own)
                if "storage-over" in case and "storage-over" in line["cleared"]:
                    case.pop("storage-over")["kind"] = "taken back"
            elif step == "withdraw" and "accepted" in case:
                note("withdrawn", **own)
            elif step == "refuse-application":
                note("declined", **own)
            elif step in ("receive-refusal", "mark-unclaimed"):
                note(step)
            cleared = "deadline-passed" in line["cleared"]
            if "overdue" in case and (cleared or moved):
                case.pop("overdue")["kind"] = "taken back"
                if not cleared:
                    overdue()
        for request in line.get("requests") or filter(None, [line.get("request")]):
            if request.get("kind", "").startswith("gar.") or request.get("internal"):
                continue
            if request["answered_ms"] is None and request["number"] not in case["requests"]:
                kind = request.get("kind", "")
                asked = kind.split(".")[0] if "." in kind else request["authority"].strip()
                case["requests"][request["number"]] = {"detail": kind} if kind == "document-set" else {"asked": asked, "detail": kind}
                note("request", **case["requests"][request["number"]])
            elif request["answered_ms"] is not None and request["number"] in case["requests"]:
                answered = event == "step" or request.get("outcome") == "answered"
                note("answer" if answered else "no answer", took=request["answered_ms"] - request["sent_ms"],
                     **case["requests"].pop(request["number"]))
        if event == "step":
            counted = [fact for fact in self.facts[first:] if fact["kind"] != "overdue"]
            case.setdefault("steps", {})[line.get("number")] = counted
            if line.get("revokes"):
                if "storage-over" in case and "storage-over" in line["cleared"]:
                    counted.append(case.pop("storage-over"))
                for fact in counted + case["steps"].pop(line["revokes"]):
                    fact["kind"] = "taken back"

    def key(self, fact, dimension):
        day = fact["day"]
        if dimension == "authority" and "asked" in fact:
            return self.authorities.get(fact["asked"].casefold(), fact["asked"])
        return {
            "authority": self.owners.get(fact.get("service"), ""), "day": str(day), "week": str(day - day.weekday() * ONE_DAY),
            "month": str(day)[:7], "quarter": f"{day.year}-Q{(day.month + 2) // 3}", "year": str(day.year),
            "weekday": str(day.isoweekday()), "hour": f"{fact['hour']:02}",
        }.get(dimension, fact.get(dimension, ""))


def average(times, unit):
    return sum(times) // len(times) / unit if times else None


def within(times, percent, unit, told=lambda time: time):
    return told(sorted(times)[(len(times) * percent + 99) // 100 - 1]) / unit if times else None


def upper(time):
    """The upper end of a time's bucket."""
    start = 0
    for end, width in BUCKETS:
        if time < end:
            return start + ((time - start) // width + 1) * width
        start = end
    return start


def share(truths):
    return 100 * sum(truths) / len(truths) if truths else None


def figures(facts):
    of = collections.defaultdict(list)
    for fact in facts:
        of[fact["kind"]].append(fact)

    def each(kind, field):
        return [fact[field] for fact in of[kind] if fact[field] is not None]

    in_norm = [visit["wait"] <= visit["norm"] for visit in of["visit"] if visit["wait"] is not None]
    marks = each("mark", "mark") if len(set(each("mark", "visitor"))) >= 3 else []
    counts = {
        "accepted": "accepted", "issued": "issued", "refusals": "receive-refusal", "withdrawn": "withdrawn", "declined": "declined",
        "overdue": "overdue", "consultations": "consultation", "done": "done", "storage_over": "storage-over",
        "unclaimed": "mark-unclaimed", "requests": "request", "answers": "answer", "requests_failed": "no answer", "visits": "visit",
        "complaints": "complaint", "complaints_ended": "complaint-ended", "marks": "mark", "procedures_missed": "procedure-missed",
    }
    decisions = {"upheld": "upheld", "partly": "partly-upheld", "rejected": "rejected", "forwarded": "forwarded"}
    return {
        **{figure: len(of[kind]) for figure, kind in counts.items()},
        **{outcome: each("visit", "outcome").count(outcome) for outcome in ("served", "did_not_come", "left", "unserved")},
        **{f"complaints_{name}": each("complaint-ended", "outcome").count(outcome) for name, outcome in decisions.items()},
        "complaints_late": sum(each("complaint-ended", "late")),
        "consultation_p90": within(each("consultation", "took"), 90, MINUTE),
        "consultation_quick_share": share([took < 5 * MINUTE for took in each("consultation", "took")]),
        "consultation_slow_share": share([took >= 15 * MINUTE for took in each("consultation", "took")]),
        "done_late": sum(each("done", "late")),
        "done_average": average(each("done", "took"), DAY),
        "done_p50": within(each("done", "took"), 50, DAY),
        "done_p90": within(each("done", "took"), 90, DAY),
        "done_in_time_share": share([not late for late in each("done", "late")]),
        "quick_share": share(each("done", "quick")),
        "slow_share": share(each("done", "late")),
        "lay_average": average(each("issued", "lay"), DAY),
        "claimed_later": sum(each("issued", "later")),
        "answer_average": average(each("answer", "took"), DAY),
        "answer_p90": within(each("answer", "took"), 90, DAY),
        "called": len(in_norm),
        "wait_in_norm": in_norm.count(True),
        "wait_over_norm": in_norm.count(False),
        "wait_in_norm_share": share(in_norm),
        "wait_average": average(each("visit", "wait"), MINUTE),
        "wait_p90": within(each("visit", "wait"), 90, MINUTE, upper),
        "service_average": average(each("visit", "served"), MINUTE),
        "service_p90": within(each("visit", "served"), 90, MINUTE, upper),
        "mark_average": sum(marks) / len(marks) if marks else None,
        "mark_good_share": share([mark >= 4 for mark in marks]),
    }


def main():
    if len(sys.argv) < 4:
        sys.exit(__doc__)
    export, first, last, dimensions = sys.argv[1], date(sys.argv[2]), date(sys.argv[3]), sys.argv[4:]
    journal = Journal()
    with open(export, encoding="utf-8") as lines:
        for line in lines:
            journal.read(json.loads(line))
    facts = [fact for fact in journal.facts if first <= fact["day"] <= last]
    rows = collections.defaultdict(list)
    for fact in facts if dimensions else []:
        rows["|".join(journal.key(fact, dimension) for dimension in dimensions)].append(fact)
    answer = {"total": figures(facts), "rows": {key: figures(own) for key, own in rows.items()}}
    print(json.dumps(answer, ensure_ascii=False, sort_keys=True))


main()
