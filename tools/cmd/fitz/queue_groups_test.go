package main

import "testing"

func TestGroupsHaveABurstAndALimit(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	const policy = "--group-rate=1/1d --group-burst=2 --group-max-waiting=3"
	s.steps(
		step{line: onQueue("configure --group-burst 2"), code: exitFailure, message: "needs a group_rate"},
		step{line: onQueue("configure " + policy)},
		step{line: onQueue("send --lines --group g"), input: "a\nb\nc\n"},
		step{line: onQueue("send d --group g"), code: exitUnavailable, message: `the group "g" has 3 waiting`},
		step{line: onQueue("send e --group h --delay 1h")},
		step{line: onQueue("groups --largest 1"), out: "LARGEST GROUP  WAITING\ng              3\n"},
		step{line: onQueue("groups --largest 0"), code: exitUsage, message: "--largest must be from 1 to 1024"},
		step{line: onQueue("receive --count 0"), out: "a\nb\n"},
	)
	s.prints(onQueue("groups --largest 5 --json"), `"group":"h"`, `"waiting":1`)
	s.prints(onQueue("info"), policy+"\n")
	s.prints(onQueue("info --json"), `"group_burst":2`, `"group_max_waiting":3`)
}
