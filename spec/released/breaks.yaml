# The deliberate breaks since the last release. A break is allowed only where users gain from it. Delete the entries when
# you record a release. docs/reference/compatibility-guard.md has an example.
#
#   step       text from the first cell of one row under "Before you upgrade", in the changelog's unreleased section
#
# The other keys list what that step excuses, under the names that the failed check prints:
#
#   go, typescript, python, rust, dotnet  names of an SDK. A removed type includes its members
#   programs   commands, flags, variables, settings, limits, metrics and routes
#   limits     limits whose default is lower
#   capacity   kinds of jobs of which the defaults hold fewer
#   output     released programs that print something else. They must still succeed
#   examples   released programs that do not work unchanged with today's SDK
#   scenarios  released client scenarios in which an expectation differs
#
# If the step changes a broker's configuration, the key environment lists it as NAME=VALUE, without spaces. The released
# scenarios run against brokers with those variables.

- step: "`recheck_access` is on by default"
  programs: [setting recheck_access]
  scenarios: [OB-37-EXPIRED, TOKEN-EXPIRED-RECONNECT]

- step: "`protect_connectors` is on by default"
  programs: [setting protect_connectors]

- step: "JWT keys and no `auth`"
  environment: [FITZ_AUTH=anonymous]

- step: "admin port's status and listings need an admin token"
  environment: [FITZ_ADMIN_OPEN_READS=true]

- step: "fencing tokens start at the Unix time"
  output: [guide_lease.py, lease.ts]
  scenarios: [HANDLE-LIFETIME]

- step: "After a crash, a broker that had granted a lease"
  scenarios: [CLIENT-RESTART, HANDLE-WAIT-AWAY, OBS-041, PAGER-CURSOR]
