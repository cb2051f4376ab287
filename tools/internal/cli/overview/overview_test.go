package overview

import (
	"strings"
	"testing"

	"github.com/fitzwire/fitz/generated/go/adminapi"
)

func TestLines(t *testing.T) {
	s := &adminapi.Status{
		Program: "fitzd", Version: "1.2.3", Commit: "abc", SpecFingerprint: "0123456789abcdef", Lifetime: "00ff", StartedAt: "2026-01-02T03:04:05.678Z",
		UptimeSeconds: 2*86400 + 3*3600 + 61.5, State: "draining",
		Listeners: []adminapi.Listener{
			{Name: "tcp", Transport: "tcp", Address: "127.0.0.1:4191", Auth: "token", Tls: true},
			{Name: "a long\x1b[2J name", Transport: "admin", Address: "[::1]:4192", Auth: "anonymous"}},
		Sessions: adminapi.Sessions{TCP: 1, Websocket: 2, Preauth: 3, Paused: 4},
		Leases:   adminapi.Counts{Held: 5, Waiters: 6, Subscriptions: 7, Snapshots: 8, WithheldMs: 2001},
		Notices:  adminapi.Notices{Subscriptions: 9, Jobs: 10},
		RPC:      adminapi.RPC{Running: 11, Waiting: 12, Workers: 13, FreeCredit: 14},
		KV:       adminapi.KVStatus{Transactions: 15, Subscriptions: 16},
		Queue:    adminapi.QueueStatus{Queues: 17, Ready: 18, Delayed: 19, Reserved: 20, Dead: 21, Parked: 22, Subscriptions: 23},
		Stream:   adminapi.StreamStatus{Resources: 24, AppendSessions: 25, Subscriptions: 26, Retention: []string{"stream://**=age=72h"}},
		Schedule: adminapi.ScheduleStatus{Definitions: 27, Subscriptions: 28},
		Storage:  adminapi.Storage{Kind: "local", Problem: "the reserve is reached", Corruption: "a bad block", Bytes: 2048, Files: 29, FreeBytes: 1 << 20, ReserveBytes: 1 << 30},
		Families: []adminapi.Family{{Family: 1, Sessions: 2, Held: 3, Waiters: 4, Subscriptions: 5, ChargedBytes: 1023}, {Family: 4294967295, ChargedBytes: 1536}},
		Bounds:   []adminapi.BoundUse{{Name: "connections_max", Used: 1, Limit: 3}, {Name: "x_bytes_max", Used: 0, Limit: 1 << 40}, {Name: "none", Limit: 0}},
	}
	want := `fitzd 1.2.3 (commit abc, spec 0123456789abcdef)
draining for 2d3h1m1s, since 2026-01-02T03:04:05.678Z, lifetime 00ff
sessions  1 tcp, 2 websocket, 0 quic, 3 without a first record, 4 paused
leases    5 held, 6 waiting, 7 subscriptions, 8 snapshots
notices   9 subscriptions, 10 unfinished publishes
calls     11 running, 12 waiting, 13 workers with 14 free credits
kv        15 open transactions, 16 subscriptions
queues    17 with 18 ready, 19 delayed, 20 reserved and 21 dead messages, 22 parked requests, 23 subscriptions
streams   24 with 25 append sessions, 26 subscriptions
schedules 27 definitions, 28 subscriptions
store     local, 2.0 KiB in 29 files, 1.0 MiB free, reserve 1.0 GiB
withheld  leases wait up to 3 s more, until the holders from before a crash, failover or restore have stopped
problem   the reserve is reached
corrupt   a bad block
retention stream://**=age=72h

LISTENER              TRANSPORT  ADDRESS         AUTH       TLS
tcp                   tcp        127.0.0.1:4191  token      yes
a long\u001b[2J name  admin      [::1]:4192      anonymous  no

TENANT      SESSIONS  HELD  WAITING  SUBSCRIPTIONS  CHARGED
1           2         3     4        5              1023 B
4294967295  0         0     0        0              1.5 KiB

BOUND            USED  LIMIT    SHARE
connections_max  1     3        33.3 %
x_bytes_max      0 B   1.0 TiB  0.0 %
none             0     0        -`
	if got := strings.Join(Lines(s), "\n"); got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
	s.Families = nil
	if got := strings.Join(Lines(s), "\n"); strings.Contains(got, "FAMILY") {
		t.Errorf("a table without rows:\n%s", got)
	}
}

func TestTenantsAreShownIfThereAreSeveralOrAQuota(t *testing.T) {
	full := adminapi.Tenant{Family: 2, Connections: 7, StorageBytes: 2048, StorageQuotaBytes: 1024, StorageProblem: "full\x1b"}
	want := `TENANT  CONNECTIONS  STORED   QUOTA    PROBLEM
1       0            0 B      -        -
2       7            2.0 KiB  1.0 KiB  full\u001b
`
	shown := func(all ...adminapi.Tenant) string { return strings.Join(Lines(&adminapi.Status{Tenants: all}), "\n") }
	if got := shown(adminapi.Tenant{Family: 1}, full); !strings.Contains(got, want) {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
	if !strings.Contains(shown(full), "QUOTA") || strings.Contains(shown(adminapi.Tenant{Family: 1}), "QUOTA") {
		t.Error("a single family is shown only with a quota")
	}
}

func TestTenantsAreShownWithTheirNames(t *testing.T) {
	want := `TENANT  NAME        CONNECTIONS  STORED  QUOTA  PROBLEM
1       -           0            0 B     -      -
2       Acme\u001b  0            0 B     -      -
`
	status := adminapi.Status{Tenants: []adminapi.Tenant{{Family: 1}, {Family: 2, Name: "Acme\x1b"}}}
	if got := strings.Join(Lines(&status), "\n"); !strings.Contains(got, want) {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}
