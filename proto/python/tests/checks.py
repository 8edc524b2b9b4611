"""Checks of the package and of stock gRPC against a running cluster. tests/e2e runs them: checks.py NAME CONTEXT ..."""

import json
import random
import sys
import time
import tomllib
from pathlib import Path

import grpc
import jsonschema
import okno
from okno import v1

name, context, *arguments = sys.argv[1:]
client = okno.Client.from_context(context, language="en", patience=90)


def schemas():
    """An independent validator and the cluster agree on each form's example, whole and without any one answer."""
    forms = refused = 0
    for page in client.pages(v1.ListServicesRequest(page_size=7)):
        for service in (service for service in page.services if service.has_form):
            form = client.call(v1.GetServiceRequest(code=service.code, with_schema=True))
            schema, example = json.loads(form.schema_json), json.loads(form.example_json)
            jsonschema.Draft202012Validator.check_schema(schema)
            validator = jsonschema.Draft202012Validator(schema, format_checker=jsonschema.FormatChecker())
            validator.validate(example)
            for left_out in example:
                answers = {key: value for key, value in example.items() if key != left_out}
                problems = client.call(v1.CheckAnswersRequest(service=service.code, answers_json=json.dumps(answers))).problems
                assert validator.is_valid(answers) == (not problems), (service.code, left_out, problems)
                assert all(one.code == "missing" and one.message.isascii() for one in problems), problems
                refused += bool(problems)
            forms += 1
    assert refused > 0
    try:
        client.call(v1.SubmitApplicationRequest(application=v1.OpenCaseRequest(office="tikhaya")))
        raise AssertionError("an application without a service was taken")
    except okno.Refused as error:
        assert (list(error.violations), list(error.details)) == (["application.service"], ["service"]), error
    print("forms", forms, "refused", refused)


def imported(folder):
    """An imported form accepts the answers that an independent validator accepts under its source, and no others."""
    chance, verdicts = random.Random(1), []
    for path in sorted(Path(folder).glob("*.json")):
        schema, pools = json.loads(path.read_text()), {}
        collect(schema, pools)
        validator = jsonschema.Draft7Validator(schema)
        form = json.loads(client.call(v1.GetServiceRequest(code=path.stem, with_form=True)).form_json)
        names = [field["name"] for field in form["fields"]]
        for _ in range(150):
            answers = {key: chance.choice(pool) for key, pool in pools.items() if key in schema["required"] or chance.random() < 0.8}
            # A field that differs between branches has become several, of which the node drops the hidden ones.
            given = {name: answers[key] for name in names if (key := name.removesuffix("_2")) in answers}
            problems = client.call(v1.CheckAnswersRequest(service=path.stem, answers_json=json.dumps(given))).problems
            assert validator.is_valid(answers) == (not problems), (path.stem, answers, problems)
            verdicts.append(not problems)
    assert 0 < sum(verdicts) < len(verdicts)
    print("agreed", sum(verdicts), "valid of", len(verdicts))


def collect(schema, pools):
    """Gathers for each property the values that its definitions name, their neighbours, and texts of several lengths."""
    for name, own in schema.get("properties", {}).items() if isinstance(schema, dict) else ():
        bounds = [own[key] + step for key in ("minimum", "maximum", "exclusiveMinimum") if key in own for step in (-1, 0, 1)]
        usual = {"boolean": [True, False], "string": ["1" * length for length in (2, 6, 20)]}.get(own.get("type"), [])
        pools.setdefault(name, []).extend(own.get("enum") or bounds or usual)
    for part in schema.values() if isinstance(schema, dict) else schema if isinstance(schema, list) else ():
        collect(part, pools)


def load(office, service, count):
    """Applications and their events are each applied once, whatever happens to the nodes."""
    watch = client.watch_cases()
    next(watch)
    cases, opened, longest = [], [], 0
    person = v1.Person(name=v1.PersonName(last_name="Посетителев", first_name="Пример"), snils="112-233-445 95")
    for number in range(int(count)):
        application = v1.OpenCaseRequest(office=office, service=service, applicants=[v1.Applicant(person=person)])
        cases.append(client.call(v1.SubmitApplicationRequest(application=application)).case_id)
        submitted = time.monotonic()
        while opened[-1:] != cases[-1:]:
            changed = next(watch).changed
            opened += [changed.case_id] * (changed.event.kind == "opened")
        longest = max(longest, time.monotonic() - submitted)
        print("submitted", number, flush=True)
    listed = [case.case_id for page in client.pages(v1.ListCasesRequest()) for case in page.cases]
    assert opened == cases and sorted(listed) == sorted(cases)
    print(f"all once; the slowest event took {longest:.1f} s")


def stock(config):
    """A plain channel with the shipped configuration takes gzip, and needs no code of its own to avoid a dead node."""
    settings = tomllib.loads(Path(context).read_text(encoding="utf-8-sig"))
    credentials = grpc.ssl_channel_credentials(*(Path(settings[name]).read_bytes() for name in ("ca", "key", "cert")))
    options = [("grpc.service_config", Path(config).read_text()), ("grpc.default_authority", "127.0.0.1")]
    channel = grpc.secure_channel("ipv4:" + ",".join(settings["endpoints"]), credentials, options, grpc.Compression.Gzip)
    check = channel.unary_unary("/okno.v1.ApplicationService/CheckAnswers", v1.CheckAnswersRequest.SerializeToString)
    for _ in range(12):
        check(v1.CheckAnswersRequest(service="mvd.passport", answers_json="{}" + " " * 2000), timeout=30)
    print("answered")


globals()[name](*arguments)
