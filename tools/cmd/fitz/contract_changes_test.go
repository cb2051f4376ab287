//go:build unix

package main

import (
	"crypto/rand"
	"encoding/hex"
	"encoding/json"
	"os"
	"os/exec"
	"strings"
	"testing"
)

const digest = "schedule://shop/mail/digest/daily"

// editedShop returns a file with the example contract, after replacing pairs of strings.
func editedShop(t *testing.T, edits ...string) string {
	t.Helper()
	source, err := os.ReadFile("../../../codegen/contract/testdata/shop.yaml")
	if err != nil {
		t.Fatal(err)
	}
	return file(t, "shop.yaml", []byte(strings.NewReplacer(edits...).Replace(string(source))))
}

func TestBreakingShowsTheLossOrTheOrder(t *testing.T) {
	against := func(edits ...string) []string {
		return []string{"contract", "breaking", "--against", editedShop(t), "--file", editedShop(t, edits...)}
	}
	renamed := against("attachment:", "file:")
	asked(t, nil, exitOK, "compatible\n", against()...)
	asked(t, nil, exitFindings, `the new version ignores a part of {"from":"text?","to":[],"attachment":"AQ=="}`, renamed...)
	asked(t, nil, exitFindings, `"witness":{"from":"text?","to":[],"attachment":"AQ=="}`, append(renamed, "--json")...)
	asked(t, nil, exitFindings, `the new version misreads {"from":"text?","to":[],"attachment":"AQ=="}`,
		against(", contentEncoding: base64", "")...)
	asked(t, nil, exitOK, "compatible; deploy mailer, then web\n", against("[from, to]", "[from]")...)
	asked(t, nil, exitFindings, "unsafe as one release; deploy billing, web (no order suits these", against("[item, count]", "[item]")...)
	asked(t, nil, exitFindings, `"compatible":false`, append(against("[item, count]", "[item]"), "--json")...)
	asked(t, nil, exitOK, `"compatible":true`, append(against("[from, to]", "[from]"), "--json")...)
	asked(t, nil, exitFailure, "is empty; check the command", "contract", "breaking", "--file", editedShop(t),
		"--against", file(t, "released.yaml", nil))
	asked(t, nil, exitFailure, "missing.yaml", "contract", "breaking", "--file", editedShop(t), "--against", "missing.yaml")
}

func TestBreakingFindsNoOrderForServicesThatWriteAndRead(t *testing.T) {
	expect := func(code int, says string, change []string, edits ...string) {
		t.Helper()
		asked(t, nil, code, says, "contract", "breaking", "--against", editedShop(t, edits...),
			"--file", editedShop(t, append(edits, change...)...))
	}
	field, optional := []string{"{item: {", "{note: {type: string}, item: {"}, []string{"[item, count]", "[item]"}
	twoWriters := []string{"reads: [stock, low_stock]", "writes: [stock]"}
	expect(exitOK, "compatible\n", field, twoWriters...)
	expect(exitOK, "use the change in billing only after all instances are replaced", optional, "calls: [reserve], ", "")
	expect(exitOK, "compatible; deploy web, then billing\n", optional, "calls: [reserve], ", "")
	expect(exitFindings, "unsafe as one release; deploy billing, web (no order suits these", optional, twoWriters...)
}

func TestCheckWarnsAndSucceeds(t *testing.T) {
	zero := editedShop(t, "keep_dead: 168h", "keep_finished: 0s")
	asked(t, nil, exitOK, "warning: "+zero+":43:41: KEEP_FINISHED_ZERO: keep_finished: 0s does nothing", "contract", "check", "--file", zero)
	asked(t, nil, exitOK, `"rule":"KEEP_FINISHED_ZERO"`, "contract", "check", "--file", zero, "--json")
	asked(t, nil, exitOK, `"warnings":[]`, "contract", "check", "--file", editedShop(t), "--json")
}

func TestGrantsSuitThePrincipalsFile(t *testing.T) {
	shop := editedShop(t)
	asked(t, nil, exitOK, "queue://shop/mail/*#consume\n", "contract", "grants", "mailer", "--file", shop)
	asked(t, nil, exitFailure, "mailer", "contract", "grants", "mailr", "--file", shop)
	for _, service := range []string{"web", "billing"} {
		_, out, _ := inProcess("contract", "grants", service, "--file", shop, "--json")
		var printed struct{ Permissions json.RawMessage }
		if err := json.Unmarshal([]byte(out), &printed); err != nil {
			t.Fatal(err)
		}
		table := file(t, "principals.yaml", []byte("principals: [{uid: 1, family: 1, permissions: "+string(printed.Permissions)+"}]"))
		startBroker(t, "--tcp", "off", "--http", "off", "--unix", table+".s", "--auth", "peer", "--principals-file", table)
	}
}

func TestAsyncAPIHasTheVersion(t *testing.T) {
	asked(t, nil, exitOK, `"version": "2.0"`, "contract", "asyncapi", "--app-version", "2.0", "--file", editedShop(t))
}

func TestAsyncAPIDescribesOneService(t *testing.T) {
	asked(t, nil, exitOK, `"title": "mailer"`, "contract", "asyncapi", "--service", "mailer", "--file", editedShop(t))
	asked(t, nil, exitFailure, "mailer", "contract", "asyncapi", "--service", "mailr", "--file", editedShop(t))
}

func TestPlanAndApplyNameTheFlagsThatTheyNeed(t *testing.T) {
	url := tcpURL(startBroker(t))
	shop, changed := editedShop(t), editedShop(t, "168h", "24h", "schedules:", "x-schedules:")
	expect := func(code int, says, contract string, args ...string) {
		t.Helper()
		asked(t, nil, code, says, append([]string{"contract", "--file", contract, "--url", url}, args...)...)
	}
	expect(exitOK, "create policy queue://shop/mail/eu\n  rate: 50\n", shop, "plan")
	expect(exitDrift, `{"changes":5}`, shop, "plan", "--check", "--json")
	expect(exitOK, "5 changes applied\n", shop, "apply")
	expect(exitOK, "0 changes\n", shop, "plan", "--check")
	expect(exitOK, "overwrite schedule "+digest+"\n  cron: 0 7", shop, "plan", "--check", "--overwrite-schedules")
	expect(exitOK, "1 change applied\n", shop, "apply", "--overwrite-schedules")
	expect(exitFailure, "  keep_dead: 168h -> 24h (needs --yes)\n", changed, "apply")
	expect(exitOK, "daily (needs --prune)\n2 changes applied in tenant 1, 1 left for --prune\n", changed, "apply", "--yes")
	expect(exitDrift, "1 change\n", changed, "plan", "--check")
	expect(exitUsage, "needs --prune", changed, "apply", digest)
	expect(exitUsage, "exact routes", changed, "apply", "--prune", "schedule://**")
	expect(exitOK, "nothing to prune on queue://shop/mail/eu", changed, "apply", "--prune", "queue://shop/mail/eu")
	expect(exitOK, `{"action":"remove","kind":"schedule","route":"schedule://shop/mail/digest/daily","applied":true}`,
		changed, "apply", "--prune", "--json")
	expect(exitOK, "0 changes applied\n", changed, "apply")

	store := editedShop(t, "168h", "24h", "schedules:", "x-schedules:", "contract: shop", "contract: store", "billing/invoices", "billing/new")
	expect(exitFailure, "adopt policy queue://shop/mail/eu (needs --take-over shop)\n", store, "apply")
	expect(exitOK, "shop still has consumer queue://shop/billing/invoices\n", store, "apply", "--take-over", "shop")
	expect(exitOK, "invoices (needs --prune)\n  streams: stream://shop/orders/*\n  position: 0\n",
		file(t, "empty.yaml", []byte("contract: shop\nformat: 1\n")), "plan")
}

func TestApplyFinishesIfNobodyReadsItsOutput(t *testing.T) {
	url, shop := tcpURL(startBroker(t)), editedShop(t)
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer w.Close()
	_ = r.Close()
	cmd := exec.Command(os.Args[0], "contract", "apply", "--file", shop, "--url", url)
	cmd.Env, cmd.Stdout = fitzEnv(""), w
	if err := cmd.Run(); err != nil {
		t.Error(err)
	}
	asked(t, nil, exitOK, "0 changes\n", "contract", "plan", "--check", "--file", shop, "--url", url)
}

func TestApplyFreesSpaceAtTheStorageQuota(t *testing.T) {
	url := tcpURL(startBroker(t, "--data-dir", t.TempDir(), "--storage-quota", "1=100kB"))
	apply := func(says, contract string, args ...string) {
		t.Helper()
		asked(t, nil, exitOK, says, append([]string{"contract", "apply", "--file", contract, "--url", url}, args...)...)
	}
	apply("5 changes applied", editedShop(t))
	for full := false; !full; {
		body := make([]byte, 30_000)
		rand.Read(body)
		code, _, complaint := inProcess("queue", "send", "queue://shop/other/jobs", hex.EncodeToString(body), "--url", url)
		full = strings.Contains(complaint, "storage_quota")
		if code != exitOK && !full {
			t.Fatal(complaint)
		}
	}
	apply("3 changes applied", editedShop(t, "168h", "24h", "schedules:", "x-schedules:"), "--yes", "--prune")
}

func TestApplyKeepsTheOperatorsRetention(t *testing.T) {
	url := tcpURL(startBroker(t, "--config", file(t, "fitzd.yaml", []byte(`stream_retention: {"stream://**": age=48h}`))))
	expect := func(code int, says, retention string, args ...string) {
		t.Helper()
		shop := editedShop(t, `orders/{order}",`, `orders/all", retention: {`+retention+"},")
		asked(t, nil, code, says, append([]string{"contract", "--file", shop, "--url", url}, args...)...)
	}
	expect(exitOK, "create retention", "max_bytes: 1MB", "apply")
	expect(exitOK, "0 changes", "max_bytes: 1MB", "plan", "--check")
	expect(exitOK, "max_age: 48h -> 1h", "max_age: 1h", "apply", "--yes")
	expect(exitOK, "max_age: 1h -> default", "", "apply")
	expect(exitOK, "0 changes", "", "plan", "--check")
	expect(exitOK, "max_age: 48h -> 72h (above the operator's rule)", "max_age: 72h", "plan")
	expect(exitFailure, "stream_retention allows", "max_age: 72h", "apply")
}

func TestRetentionAboveTheOperatorsRuleChangesNothing(t *testing.T) {
	url := tcpURL(startBroker(t, "--config", file(t, "fitzd.yaml", []byte(`stream_retention: {"stream://**": age=48h bytes=5000}`))))
	expect := func(code int, says, rate, first, second string, args ...string) {
		t.Helper()
		shop := editedShop(t, "rate: 50", "rate: "+rate, `orders/{order}",`, `orders/all", retention: {`+second+"},",
			"streams:\n", "streams:\n  log: {route: stream://shop/audit/log, record: Stock, retention: {"+first+"}}\n")
		asked(t, nil, code, says, append([]string{"contract", "--file", shop, "--url", url}, args...)...)
	}
	expect(exitOK, "48h -> 72h (rejected if above the operator's rule)", "50", "max_age: 1h", "max_age: 72h", "plan")
	expect(exitFailure, "nothing was changed: retention stream://shop/orders/all", "50", "max_age: 1h", "max_age: 72h", "apply")
	expect(exitOK, "7 changes applied", "50", "max_age: 1h", "max_age: 1h", "apply") // new streams need no --yes
	for _, above := range []string{"max_age: 72h", "max_age: 2h, max_bytes: 6000"} {
		expect(exitFailure, "stream_retention allows", "60", "max_age: 2h", above, "apply")
		expect(exitOK, "0 changes", "50", "max_age: 1h", "max_age: 1h", "plan", "--check")
	}
	expect(exitOK, "4 changes applied", "60", "max_age: 2h", "max_age: 48h", "apply")
	expect(exitOK, "0 changes", "60", "max_age: 2h", "max_age: 48h", "plan", "--check")
}

func TestApplyThatFailsCountsItsChanges(t *testing.T) {
	url := tcpURL(startBroker(t, "--config", file(t, "fitzd.yaml", []byte("limits: {schedule_family_bytes_max: 65536}"))))
	asked(t, nil, exitOK, "", "schedule", "create", "schedule://a/b/c/d", "@daily", strings.Repeat("x", 40_000), "--url", url)
	asked(t, nil, exitFailure, "(after 4 changes; repeating the command makes the others)", "contract", "apply", "--url", url, "--file",
		editedShop(t, "team@", strings.Repeat("x", 40_000)))
}
