"""Adjusts the requests of Schemathesis, so that they reach the domains and do not wait there."""

import re

import schemathesis


@schemathesis.hook
def before_call(context, case, kwargs):
    body = case.body
    if not isinstance(body, dict):
        return
    if re.fullmatch(r"([0-9.]+[a-z]+)+", str(body.get("wait"))):
        body["wait"] = "0s"
    # A random string is never a route. Three in four become one, and the rest test the grammar.
    domain = case.path.removeprefix("/v1/").partition(".")[0]
    for name, scheme in (("route", domain), ("selector", domain), ("queue", "queue")):
        text = body.get(name)
        if isinstance(text, str) and "://" not in text and len(text) % 4 != 3:
            body[name] = f"{scheme}://a/b/c" + ("/d" if scheme == "schedule" else "")
