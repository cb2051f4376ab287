package main

import (
	"cmp"
	"slices"
	"strings"
)

// A workload gives a plain name to rows that differ only in their peer.
type workload struct{ rows, title string }

// domains are the tables of the performance page. The report has these rows and all others.
var domains = map[string][]workload{
	"lease": {
		{"pair", "acquire and release"},
		{"pair-64", "acquire and release, pipelined"},
		{"listed-pair-64", "acquire and release, pipelined, while listed"},
		{"observed-pair", "acquire and release under an observer"},
		{"tls-pair", "acquire and release, TLS and JWT"},
		{"sdk-pair", "acquire and release, Go SDK, serial"},
		{"expire-16", "acquire and let expire, pipelined"},
		{"renew-16", "renew, pipelined"},
		{"lease-beside", "lease p99 during 8,000 appends/s"},
		{"watch", "notify 100 lease watchers"},
		{"list", "list 5,000 leases, Go SDK"},
	},
	"messaging": {
		{"notice-50", "deliver to 50 subscribers"},
		{"notice-serial", "publish-to-delivery latency"},
		{"call-50", "RPC, 50 callers"},
		{"call-serial", "RPC latency"},
		{"body-call-4k", "RPC of 4 kB, Go SDK"},
		{"body-call-100k", "RPC of 100 kB, Go SDK"},
		{"body-call-1m", "RPC of 1 MB, Go SDK"},
	},
	"kv": {
		{"kv-put-1", "put, 1 client"},
		{"kv-put-64 kv-set-64", "put"},
		{"sustained-put", "put for 20 s"},
		{"http-kv-64", "put over HTTP"},
		{"tls-kv", "put, TLS and JWT"},
		{"slow-kv", "put, fsync of 1 ms"},
		{"slow-lone", "put, 1 client, fsync of 1 ms"},
		{"slow-open", "put p99 at 8,000/s, fsync of 1 ms"},
		{"kv-three", "put in a transaction"},
		{"kv-read", "get"},
		{"kv-watch", "changes to 100 watchers, Go SDK"},
		{"body-kv-4k body-kv-4k-nats", "put and get 4 kB, Go SDK"},
		{"body-kv-100k body-kv-100k-nats", "put and get 100 kB, Go SDK"},
		{"body-kv-1m body-kv-1m-nats", "put and get 1 MB, Go SDK"},
		{"commit-64", "atomic put, append and send"},
	},
	"queue": {
		{"queue-sync queue-plain", "send, reserve and complete"},
		{"queue-send", "send, 1 client"},
		{"queue-send-64", "send"},
		{"http-send-64", "send over HTTP"},
		{"slow-queue", "send, fsync of 1 ms"},
		{"body-queue-4k body-queue-4k-nats", "jobs of 4 kB, Go SDK"},
		{"body-queue-100k body-queue-100k-nats", "jobs of 100 kB, Go SDK"},
		{"body-queue-1m body-queue-1m-nats", "jobs of 1 MB, Go SDK"},
		{"jobs-ts-send", "TypeScript batch send"},
		{"jobs-ts-64", "TypeScript consume"},
		{"flow-children", "TypeScript flow with 100 children"},
		{"flow-ts-steps", "TypeScript flow with 10 steps"},
		{"flow-ts-signal", "TypeScript flow with a signal"},
		{"flow-ts-loop", "TypeScript flow, rounds of a step and a sleep"},
		{"flow-ts-serial", "TypeScript flow latency, 3 steps"},
		{"flow-checkpoints", "Go job with 10 checkpoints"},
		{"jobs-py-send", "Python batch send"},
		{"jobs-py-64", "Python consume"},
		{"flow-steps", "Python flow with 10 steps"},
		{"celery", "Celery tasks with results"},
		{"jobs-go-send", "Go batch send"},
		{"jobs-go-64-sync jobs-go-64", "Go consume"},
		{"jobs-rs-send", "Rust batch send"},
		{"jobs-rs-64", "Rust consume"},
	},
	"stream": {
		{"stream-64 stream-xadd-64", "append to separate streams"},
		{"sustained-append", "append to separate streams for 20 s"},
		{"stream-one-log", "append to one stream, Go SDK"},
		{"stream-xadd-100 stream-batch", "append in batches of 100, 1 client"},
		{"stream-read", "read in order, 1 client"},
		{"consumer-none", "consume, unordered, Go SDK"},
		{"consumer-ordered", "consume 64 ordered streams, Go SDK"},
		{"follow-busy", "append-to-follower p99"},
	},
	"attachment": {
		{"file-upload-nats file-upload", "upload, in MB"},
		{"file-download-nats file-download", "download, in MB"},
	},
	"cluster": {
		{"cluster-64-jetstream cluster-64-etcd", "replicated write"},
		{"follower-64", "replicated write through a follower"},
		{"follower-pair", "acquire and release through a follower"},
		{"cluster-failover-jetstream cluster-failover-etcd", "failover time"},
	},
}

// Title returns the row's name on the page, which is empty if only the report has the row.
func (r result) Title() string {
	for _, workloads := range domains {
		for _, w := range workloads {
			if slices.Contains(strings.Fields(w.rows), r.Name) {
				return w.title
			}
		}
	}
	return ""
}

// Behind reports whether Fitz is slower than the peer, by the median ratio or by the two medians.
func (r result) Behind() bool {
	return r.speed(median(r.ratios())) < 1 || r.speed(median(r.Ours.figures())/median(r.Theirs.figures())) < 1
}

// baseline reports whether the other side is Fitz itself or a lower limit of cost, which a user could not choose instead.
func (r result) baseline() bool {
	return strings.HasPrefix(r.Peer, "Fitz") || slices.Contains([]string{"socket echo", "a plain file", "hand-written"}, r.Peer)
}

// A domainTable is the measured rows of one domain.
type domainTable []result

// Domain returns the table of a key of domains.
func (rep *report) Domain(key string) (table domainTable) {
	for _, w := range domains[key] {
		for _, r := range rep.Measured() {
			if slices.Contains(strings.Fields(w.rows), r.Name) {
				table = append(table, r)
			}
		}
	}
	return table
}

// A loss is why Fitz is slower in one or more workloads.
type loss struct{ Titles, Cause string }

// Losses explains the rows in which Fitz is slower, and gives each cause once.
func (table domainTable) Losses() (losses []loss) {
	for _, r := range table {
		if !r.Behind() {
			continue
		}
		cause := cmp.Or(notes()[r.Name].Behind, "Not analysed.")
		if i := slices.IndexFunc(losses, func(l loss) bool { return l.Cause == cause }); i >= 0 {
			losses[i].Titles += "; " + r.Title()
		} else {
			losses = append(losses, loss{r.Title(), cause})
		}
	}
	return losses
}

// Losses explains the slower rows of all the page's tables.
func (rep *report) Losses() []loss {
	var rows domainTable
	for _, key := range []string{"lease", "messaging", "kv", "queue", "stream", "attachment", "cluster"} {
		rows = append(rows, rep.Domain(key)...)
	}
	return rows.Losses()
}

// hiddenLosses names the rows that lose to a peer, and that the page omits or the report does not explain.
func (rep *report) hiddenLosses() (names []string) {
	for _, r := range rep.Measured() {
		if r.Behind() && !r.baseline() && (r.Title() == "" || notes()[r.Name].Behind == "") {
			names = append(names, r.Name)
		}
	}
	return names
}

// Build names the measured broker. One that still carries the version of the release it is compared with came after it.
func (f facts) Build() string {
	if strings.HasPrefix(f.Versions["Fitz"], f.Release+",") {
		return "after " + f.Versions["Fitz"]
	}
	return f.Versions["Fitz"]
}
