"""A hook of Schemathesis that keeps its requests from waiting for jobs and records that never come."""

import re

import schemathesis


@schemathesis.hook
def before_call(context, case, kwargs):
    if isinstance(case.body, dict) and re.fullmatch(r"([0-9.]+[a-z]+)+", str(case.body.get("wait"))):
        case.body["wait"] = "0s"
