// Package overview turns what a broker reports about itself into findings for an operator. It has
// no state and takes no lock.
package overview

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/fitzwire/fitz/broker/consumer"
	"github.com/fitzwire/fitz/broker/queue"
	"github.com/fitzwire/fitz/broker/reload"
	"github.com/fitzwire/fitz/broker/vault"
	"github.com/fitzwire/fitz/generated/go/adminapi"
	"github.com/fitzwire/fitz/generated/go/settings"
)

const (
	// limitsShown is how many limits the overview lists for the process and for each family.
	limitsShown = 5
	// familiesNamed is how many families one finding names.
	familiesNamed = 10
	// nearlyFull is the share of a limit from which its use is a finding.
	nearlyFull = 0.8
)

// Facts are what a broker reports about itself.
type Facts struct {
	Status adminapi.Status
	// Usage calls use with each limit of a family.
	Usage                  func(family uint32, use func(name string, used, limit int64))
	Cluster                adminapi.Cluster
	Vault                  []vault.Status
	Rejected               []reload.Rejection
	Now                    time.Time
	WithDeadLetters        []uint32 // families
	Failing                []queue.Failing
	Stranded               []queue.Stranded
	Stalled                []queue.Stalled
	Silent                 []queue.Silent
	Diverged               []queue.Diverged
	Gapped                 []queue.Gapped
	Stopped, NearRetention []consumer.Trouble
}

// Of returns what needs attention, and the fullest limits.
func Of(f *Facts) adminapi.Overview {
	process := fullness{}
	for _, bound := range f.Status.Bounds {
		process.use(bound.Name, int64(bound.Used), int64(bound.Limit))
	}
	o := adminapi.Overview{Health: adminapi.OverviewHealthOk, Limits: process.fullest(0)}
	for _, t := range f.Status.Tenants {
		family := fullness{}
		family.use(settings.SettingStorageQuota.Name, int64(t.StorageBytes), int64(t.StorageQuotaBytes))
		f.Usage(t.Family, family.use)
		o.Limits = append(o.Limits, family.fullest(t.Family)...)
	}
	expired, notRenewed := vaultFindings(f.Vault, f.Now)
	o.Findings = append([]adminapi.Finding{}, slices.Concat( // never nil, which JSON would show as null
		expired, findingsOf(&f.Status, o.Limits, f.WithDeadLetters, f.Cluster.Nodes), notRenewed,
		rejectionFindings(f.Rejected),
		differenceFindings(f.Cluster), divergedFindings(f.Diverged), failingFindings(f.Failing), strandedFindings(f.Stranded),
		silentFindings(f.Silent), stalledFindings(f.Stalled), gapFindings(f.Gapped), consumerFindings(f.Stopped, f.NearRetention),
	)...)
	if len(o.Findings) > 0 {
		o.Health = o.Findings[0].Severity
	}
	return o
}

// fullness has the highest use of each limit, by name.
type fullness map[string]adminapi.LimitUse

func (f fullness) use(name string, used, limit int64) {
	if limit > 0 && uint64(used) >= f[name].Used {
		f[name] = adminapi.LimitUse{Name: name, Used: uint64(used), Limit: uint64(limit)}
	}
}

func (f fullness) fullest(family uint32) []adminapi.LimitUse {
	all := slices.SortedFunc(maps.Values(f), func(a, b adminapi.LimitUse) int {
		return cmp.Or(cmp.Compare(usedShare(b), usedShare(a)), cmp.Compare(a.Name, b.Name))
	})
	for i := range all {
		all[i].Family = family
	}
	return all[:min(len(all), limitsShown)]
}

func usedShare(l adminapi.LimitUse) float64 { return float64(l.Used) / float64(l.Limit) }

// findingsOf returns what needs attention, critical findings first.
func findingsOf(s *adminapi.Status, limits []adminapi.LimitUse, withDeadLetters []uint32, nodes []adminapi.ClusterNode) []adminapi.Finding {
	const warning, critical = adminapi.FindingSeverityWarning, adminapi.FindingSeverityCritical
	found := map[string][]adminapi.Finding{}
	add := func(severity, kind, format string, args ...any) {
		found[severity] = append(found[severity], adminapi.Finding{Severity: severity, Kind: kind, Message: fmt.Sprintf(format, args...)})
	}
	if s.State != adminapi.StatusStateReady {
		add(critical, adminapi.FindingKindState, "the broker is %s and accepts no new sessions", s.State)
	}
	for _, node := range nodes {
		if !node.Reachable {
			add(warning, adminapi.FindingKindState, "node %s is unreachable", node.Name)
		}
	}
	if s.Storage.Corruption != "" {
		add(critical, adminapi.FindingKindStorage, "%s", s.Storage.Corruption)
	}
	if s.Storage.Problem != "" {
		add(critical, adminapi.FindingKindStorage, "%s", s.Storage.Problem)
	} else if s.Storage.FreeBytes < 2*s.Storage.ReserveBytes {
		add(warning, adminapi.FindingKindStorage, "free disk space is less than twice storage_reserve_bytes, below which writes are rejected")
	}
	for _, t := range s.Tenants {
		if t.Frozen && !t.Empty || t.Importing { // a family that has moved away and is dropped needs no attention
			add(warning, adminapi.FindingKindState, "tenant %d is frozen or being imported, and turns its clients away", t.Family)
		}
		if t.StorageProblem != "" && s.Storage.Problem == "" {
			add(critical, adminapi.FindingKindStorage, "tenant %d: %s", t.Family, t.StorageProblem)
		}
	}
	for _, l := range limits {
		who := "the broker"
		if l.Family != 0 {
			who = fmt.Sprint("tenant ", l.Family)
		}
		if l.Used >= l.Limit {
			add(critical, adminapi.FindingKindLimit, "%s has reached %s", who, l.Name)
		} else if usedShare(l) >= nearlyFull {
			add(warning, adminapi.FindingKindLimit, "%s uses %d%% of %s", who, int(100*usedShare(l)), l.Name)
		}
	}
	if s.Queue.Dead > 0 && len(withDeadLetters) > 0 {
		add(warning, adminapi.FindingKindDeadLetters, "%s in the dead letters of %s",
			counted(s.Queue.Dead, "job is", "jobs are"), nameFamilies(withDeadLetters))
	}
	if s.Sessions.Paused > 0 {
		add(warning, adminapi.FindingKindSlowClients, "%s not reading replies", counted(s.Sessions.Paused, "client is", "clients are"))
	}
	return append(found[critical], found[warning]...)
}

// differenceFindings returns a warning for each difference between a cluster's nodes.
func differenceFindings(c adminapi.Cluster) (found []adminapi.Finding) {
	if c.RetentionPaused {
		const paused = "retention is paused, because no majority of the nodes has the leader's stream_retention"
		found = append(found, newWarning(adminapi.FindingKindState, paused))
	}
	for _, d := range c.Differences {
		found = append(found, newWarning(adminapi.FindingKindState, d.Message))
	}
	return found
}

func newWarning(kind, message string) adminapi.Finding {
	return adminapi.Finding{Severity: adminapi.FindingSeverityWarning, Kind: kind, Message: message}
}

// vaultFindings returns the findings about sources that cannot be renewed. An expired certificate is critical.
func vaultFindings(statuses []vault.Status, now time.Time) (critical, warnings []adminapi.Finding) {
	for _, s := range statuses {
		if s.Failure == nil {
			continue
		}
		f := newWarning(adminapi.FindingKindState, fmt.Sprintf("secret store: %s is not renewed: %v", s.Source, s.Failure))
		if !s.Until.IsZero() {
			f.Message += "; the certificate in service is valid until " + s.Until.Format(time.RFC3339)
			if now.After(s.Until) {
				f.Severity = adminapi.FindingSeverityCritical
				critical = append(critical, f)
				continue
			}
		}
		warnings = append(warnings, f)
	}
	return critical, warnings
}

// rejectionFindings returns a warning for each rejected file. Listeners may share one.
func rejectionFindings(rejected []reload.Rejection) (found []adminapi.Finding) {
	for _, r := range rejected {
		f := newWarning(adminapi.FindingKindState, fmt.Sprintf("%s is not reloaded, the previous content stays in service: %v", r.Kind, r.Err))
		if !slices.Contains(found, f) {
			found = append(found, f)
		}
	}
	return found
}

// failingFindings returns the warnings about failing queues.
func failingFindings(failing []queue.Failing) []adminapi.Finding {
	return familyFindings(adminapi.FindingKindFailingJobs, "queues are also failing in ", failing, func(f queue.Failing) (uint32, string) {
		message := fmt.Sprintf("the last %d attempts in %q of tenant %d have all failed", f.Failures, f.Route, f.Family)
		if f.Queues > 1 {
			message += fmt.Sprintf("; %s failing", counted(uint64(f.Queues-1), "more queue is", "more queues are"))
		}
		return f.Family, message
	})
}

// strandedFindings returns the warnings about jobs that no connected consumer can take.
func strandedFindings(stranded []queue.Stranded) []adminapi.Finding {
	return familyFindings(adminapi.FindingKindStrandedJobs, "jobs are also stranded in ", stranded, func(s queue.Stranded) (uint32, string) {
		message := fmt.Sprintf("no connected consumer can take %s in %q of tenant %d: %s",
			counted(uint64(s.Jobs), "job", "jobs"), s.Route, s.Family, queue.StrandedRemedy(s.Payload))
		if s.Queues > 1 {
			message += fmt.Sprintf("; %s such jobs", counted(uint64(s.Queues-1), "more queue has", "more queues have"))
		}
		return s.Family, message
	})
}

// consumerFindings returns the warnings about stream consumers that are about to miss records, and
// about those that have stopped.
func consumerFindings(stopped, nearRetention []consumer.Trouble) []adminapi.Finding {
	describe := func(problem func(consumer.Trouble) string) func(consumer.Trouble) (uint32, string) {
		return func(t consumer.Trouble) (uint32, string) {
			message := fmt.Sprintf("the stream consumer of %q in tenant %d %s", t.Queue, t.Family, problem(t))
			if t.Consumers > 1 {
				message += fmt.Sprintf("; %s this problem", counted(t.Consumers-1, "more has", "more have"))
			}
			return t.Family, message
		}
	}
	behind := familyFindings(adminapi.FindingKindUnreadRecords, "stream consumers may also miss records in ",
		nearRetention, describe(func(t consumer.Trouble) string {
			return fmt.Sprintf("may miss records: its unread ones take %d%% of a stream's retention", t.RetentionPercent)
		}))
	return append(behind, familyFindings(adminapi.FindingKindStoppedConsumers, "stream consumers have also stopped in ",
		stopped, describe(func(t consumer.Trouble) string { return "has stopped: " + t.Reason }))...)
}

// familyFindings returns a warning for each of the first families, and one that begins with also
// for the rest.
func familyFindings[T any](kind, also string, families []T, describe func(T) (family uint32, message string)) (found []adminapi.Finding) {
	var rest []uint32
	for i, x := range families {
		if family, message := describe(x); i < familiesNamed {
			found = append(found, newWarning(kind, message))
		} else {
			rest = append(rest, family)
		}
	}
	if len(rest) > 0 {
		found = append(found, newWarning(kind, also+nameFamilies(rest)))
	}
	return found
}

// nameFamilies returns "tenant 1" or "tenants 1, 2 and 3" for at least one number.
func nameFamilies(numbers []uint32) string {
	var names []string
	for _, number := range numbers[:min(len(numbers), familiesNamed)] {
		names = append(names, fmt.Sprint(number))
	}
	if rest := len(numbers) - len(names); rest > 0 {
		names = append(names, fmt.Sprint(rest, " more"))
	}
	last := len(names) - 1
	if last == 0 {
		return "tenant " + names[0]
	}
	return "tenants " + strings.Join(names[:last], ", ") + " and " + names[last]
}

func counted(n uint64, one, several string) string {
	if n == 1 {
		return "1 " + one
	}
	return fmt.Sprint(n, " ", several)
}
