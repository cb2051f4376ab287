// Package overview shows the state of a broker as text.
package overview

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/tools/internal/cli/display"
)

// Lines is the state in lines for people. What the broker sent is shown so that a terminal does not act on it.
func Lines(s *adminapi.Status) []string {
	lines := []string{
		fmt.Sprintf("%s %s (commit %s, spec %s)", display.Text(s.Program), display.Text(s.Version), display.Text(s.Commit), display.Text(s.SpecFingerprint)),
		fmt.Sprintf("%s for %s, since %s, lifetime %s", display.Text(s.State), display.Age(s.UptimeSeconds), display.Text(s.StartedAt), display.Text(s.Lifetime)),
		fmt.Sprintf("sessions  %d tcp, %d websocket, %d quic, %d without a first record, %d paused",
			s.Sessions.TCP, s.Sessions.Websocket, s.Sessions.QUIC, s.Sessions.Preauth, s.Sessions.Paused),
		fmt.Sprintf("leases    %d held, %d waiting, %d subscriptions, %d snapshots", s.Leases.Held, s.Leases.Waiters, s.Leases.Subscriptions, s.Leases.Snapshots),
		fmt.Sprintf("notices   %d subscriptions, %d unfinished publishes", s.Notices.Subscriptions, s.Notices.Jobs),
		fmt.Sprintf("calls     %d running, %d waiting, %d workers with %d free credits", s.RPC.Running, s.RPC.Waiting, s.RPC.Workers, s.RPC.FreeCredit),
		fmt.Sprintf("kv        %d open transactions, %d subscriptions", s.KV.Transactions, s.KV.Subscriptions),
		fmt.Sprintf("queues    %d with %d ready, %d delayed, %d reserved and %d dead messages, %d parked requests, %d subscriptions",
			s.Queue.Queues, s.Queue.Ready, s.Queue.Delayed, s.Queue.Reserved, s.Queue.Dead, s.Queue.Parked, s.Queue.Subscriptions),
		fmt.Sprintf("streams   %d with %d append sessions, %d subscriptions", s.Stream.Resources, s.Stream.AppendSessions, s.Stream.Subscriptions),
		fmt.Sprintf("schedules %d definitions, %d subscriptions", s.Schedule.Definitions, s.Schedule.Subscriptions),
		"store     " + store(s.Storage),
	}
	if ms := s.Leases.WithheldMs; ms > 0 {
		lines = append(lines, fmt.Sprintf("withheld  leases wait up to %d s more, until the holders from before a crash, failover or restore have stopped", (ms+999)/1000))
	}
	if s.Queue.Blocked > 0 || s.Queue.Paused > 0 {
		lines = append(lines, fmt.Sprintf("held      %d blocked messages, %d paused queues", s.Queue.Blocked,
			s.Queue.Paused))
	}
	if w := s.Queue.Suspended; w != (adminapi.SuspendedJobs{}) {
		lines = append(lines, fmt.Sprintf("suspended %d of the blocked: %d for jobs, %d for a time, %d for a signal",
			w.Jobs+w.Time+w.Signal, w.Jobs, w.Time, w.Signal))
	}
	if n := s.Queue.WaitingForRoom; n > 0 {
		lines = append(lines, fmt.Sprintf("no room   %d of the delayed wait for room for a step or a result", n))
		lines = append(lines, reasons(s.Tenants, func(t adminapi.Tenant) string { return t.RoomCause })...)
	}
	if n := s.Queue.Diverged; n > 0 {
		lines = append(lines, fmt.Sprintf("diverged  %d flows cannot continue with the deployed code", n))
		lines = append(lines, reasons(s.Tenants, func(t adminapi.Tenant) string { return t.Divergence })...)
	}
	if a := s.Attachments; a != (adminapi.AttachmentStatus{}) {
		lines = append(lines, fmt.Sprintf("files     %d with %d bytes, %d missing, %d uploads, %d pipes", a.Files, a.Bytes, a.Missing, a.Uploads, a.Pipes))
	}
	if s.Storage.Problem != "" {
		lines = append(lines, "problem   "+display.Text(s.Storage.Problem))
	}
	if s.Storage.Corruption != "" {
		lines = append(lines, "corrupt   "+display.Text(s.Storage.Corruption))
	}
	for _, rule := range s.Stream.Retention {
		lines = append(lines, "retention "+display.Text(rule))
	}
	lines = append(lines, "")
	rows := [][]string{{"LISTENER", "TRANSPORT", "ADDRESS", "AUTH", "TLS"}}
	for _, l := range s.Listeners {
		rows = append(rows, []string{display.Text(l.Name), display.Text(l.Transport), display.Text(l.Address), display.Text(l.Auth), yes(l.Tls)})
	}
	lines = append(lines, append(display.Table(rows), "")...)
	if len(s.Families) > 0 {
		rows = [][]string{{"TENANT", "SESSIONS", "HELD", "WAITING", "SUBSCRIPTIONS", "CHARGED"}}
		for _, f := range s.Families {
			rows = append(rows, []string{number(uint64(f.Family)), number(f.Sessions), number(f.Held), number(f.Waiters), number(f.Subscriptions), display.Size(f.ChargedBytes)})
		}
		lines = append(lines, append(display.Table(rows), "")...)
	}
	lines = append(lines, tenants(s.Tenants)...)
	rows = [][]string{{"BOUND", "USED", "LIMIT", "SHARE"}}
	for _, b := range s.Bounds {
		used, limit := number(b.Used), number(b.Limit)
		if strings.HasSuffix(b.Name, "_bytes_max") {
			used, limit = display.Size(b.Used), display.Size(b.Limit)
		}
		rows = append(rows, []string{display.Text(b.Name), used, limit, share(b.Used, b.Limit)})
	}
	return append(lines, display.Table(rows)...)
}

// reasons returns an indented line for each tenant that has a reason.
func reasons(all []adminapi.Tenant, reasonOf func(adminapi.Tenant) string) (lines []string) {
	for _, t := range all {
		if reason := reasonOf(t); reason != "" {
			lines = append(lines, fmt.Sprintf("          tenant %d: %s", t.Family, display.Text(reason)))
		}
	}
	return lines
}

// tenants shows what each family uses. A single family without a name or quota would only repeat the totals.
func tenants(all []adminapi.Tenant) []string {
	if len(all) == 0 || len(all) == 1 && all[0].Name == "" && all[0].StorageQuotaBytes == 0 && problemOf(all[0]) == "-" {
		return nil
	}
	rows := [][]string{{"TENANT", "CONNECTIONS", "STORED", "QUOTA", "PROBLEM"}}
	named := slices.ContainsFunc(all, func(t adminapi.Tenant) bool { return t.Name != "" })
	if named {
		rows[0] = slices.Insert(rows[0], 1, "NAME")
	}
	for _, t := range all {
		quota := "-"
		if t.StorageQuotaBytes > 0 {
			quota = display.Size(t.StorageQuotaBytes)
		}
		row := []string{number(uint64(t.Family)), number(t.Connections), display.Size(t.StorageBytes), quota, problemOf(t)}
		if named {
			row = slices.Insert(row, 1, cmp.Or(display.Text(t.Name), "-"))
		}
		rows = append(rows, row)
	}
	return append(display.Table(rows), "")
}

// problemOf returns why a family does not work, or a dash.
func problemOf(t adminapi.Tenant) string {
	switch {
	case t.Importing:
		return "being imported"
	case t.Empty:
		return "frozen and empty"
	case t.Frozen:
		return "frozen"
	}
	return cmp.Or(display.Text(t.StorageProblem), "-")
}

// store describes the store. One without files has no file system to speak of.
func store(s adminapi.Storage) string {
	text := display.Text(s.Kind) + ", " + display.Size(s.Bytes)
	if s.Files > 0 {
		text += fmt.Sprintf(" in %d files, %s free, reserve %s", s.Files, display.Size(s.FreeBytes), display.Size(s.ReserveBytes))
	}
	return text
}

func number(n uint64) string { return strconv.FormatUint(n, 10) }

func yes(b bool) string {
	if b {
		return "yes"
	}
	return "no"
}

func share(used, limit uint64) string {
	if limit == 0 {
		return "-"
	}
	return strconv.FormatFloat(100*float64(used)/float64(limit), 'f', 1, 64) + " %"
}
