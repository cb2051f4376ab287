package main

import "testing"

func TestRetentionNeedsConfirmation(t *testing.T) {
	t.Parallel()
	const command, has = "stream retention stream://r/a/k", "stream://r/a/k in tenant 1 has 3 records: would "
	newSite(t).steps(
		step{line: "stream append stream://r/a/k --lines", input: numbers(0, 2)},
		step{line: command + " --max-age 7d", out: has + "remove records older than 7d (0 at once); add --yes to confirm\n"},
		step{line: command + " --max-age 0 --max-bytes 1", out: has +
			"lift its own age limit, and remove the oldest records above 1 B; add --yes to confirm\n"},
		step{line: command, out: "stream://r/a/k  max age none, max size none\n"},
		step{line: command + " --max-age 7d --yes", out: "stream://r/a/k  max age 7d, max size none, in tenant 1\n"},
		step{line: command + " --max-bytes 2KB --yes --json", out: `{"family":1,"max_age_seconds":604800,"max_bytes":2000,"route":"stream://r/a/k"}` + "\n"},
		step{line: command + " --max-age 0 --yes --json", out: `{"family":1,"max_age_seconds":0,"max_bytes":2000,"route":"stream://r/a/k"}` + "\n"},
		step{line: "stream ls @ --retention --json", out: `{"route":"stream://r/a/k","max_bytes":2000}` + "\n"},
		step{line: command + " --max-bytes 0 --yes", out: "stream://r/a/k  max age none, max size none, in tenant 1\n"},
		step{line: command + " --max-age 1500ms --yes", code: exitUsage, message: "whole seconds"},
		step{line: command + " --max-age 7 --yes", code: exitUsage, message: "--max-age"},
		step{line: command + " --max-bytes lots --yes", code: exitUsage, message: "--max-bytes"},
		step{line: command + " --max-bytes=-1 --yes", code: exitUsage, message: "--max-bytes"},
		step{line: "stream read stream://r/a/k", out: "0\n1\n2\n"},
	)
}
