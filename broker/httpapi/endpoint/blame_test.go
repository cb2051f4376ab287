package endpoint_test

import "testing"

func TestDomainErrorNamesItsMember(t *testing.T) {
	c := start(t)
	const (
		schedule = `"route":"schedule://a/b/c/d","payload":"","cron":`
		queue    = `"route":"queue://a/b/c",`
	)
	wrongSize := `{"size":2` + pick(c.upload("queue://a/b/c", "x"), "id") + "}"
	for _, row := range [][3]string{
		{"schedule.define", schedule + `"soon"`, "cron"},
		{"schedule.define", schedule + `"CRON_TZ=Mars @daily"`, "cron"},
		{"schedule.define", schedule + `"@daily","time_zone":"Mars"`, "time_zone"},
		{"schedule.define", schedule + `"@daily","queue":"queue://a"`, "queue"},
		{"schedule.define", schedule + `"@daily","group":"g"`, "queue"},
		{"queue.send", queue + `"body":"","sequence":1`, "sequence"},
		{"queue.send", queue + `"body":"","key_lifetime":"1h"`, "key_lifetime"},
		{"queue.send", queue + `"body":"","run_at":"2999-01-01T00:00:00Z"`, "run_at"},
		{"queue.send", queue + `"body_file":` + wrongSize, "body_file"},
		{"queue.send_many", queue + `"entries":[{"body":""},{"body":"","replace":true}]`, "entries[1].replace"},
		{"queue.configure", queue + `"first_backoff":"9s","longest_backoff":"1s"`, "longest_backoff"},
		{"stream.create_consumer", `"queue":"queue://a","selector":"stream://a/b/c"`, "queue"},
	} {
		c.expect(400, row[0], row[1], `"member":"`+row[2]+`"`)
	}
}

func TestWrongFileAmongSeveralIsNamed(t *testing.T) {
	c := start(t)
	id := pick(c.upload("queue://a/b/c", "x"), "id")
	good, wrong, empty := `{"size":1`+id+"}", `{"size":2`+id+"}", `{"size":0`+id+"}"
	const entries, records = `"route":"queue://a/b/c","entries":`, `"route":"stream://a/b/c","records":`
	for _, row := range [][3]string{
		{"queue.send_many", entries + `[{"body_file":` + good + `},{"body_file":` + wrong + "}]", "entries[1].body_file"},
		{"queue.send_many", entries + `[{"body":""},{"body_file":` + empty + "}]", "entries[1].body_file.size"},
		{"stream.append", records + `[{"body":"","attachment":` + wrong + "}]", "records[0].attachment"},
		{"queue.send", `"route":"queue://a/b/c","body_file":` + good + `,"attachment":` + wrong, "attachment"},
	} {
		c.expect(400, row[0], row[1], `"member":"`+row[2]+`"`)
	}
}

func TestMissingJobIsExplained(t *testing.T) {
	c := start(t)
	const job, step = `"route":"queue://a/b/c","id":7`, `,"name":"s","value":""`
	for name, body := range map[string]string{
		"queue.set_step": job + step, "queue.signal": job + step, "queue.steps": job, "queue.cancel": job,
	} {
		c.expect(404, name, body, "may be completed or cancelled")
	}
}
