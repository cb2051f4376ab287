package flows

import "time"

// Op is one statement of a flow's program. The package comment says what each does.
type Op struct {
	Op            string   `json:"op"`
	Name          string   `json:"name,omitempty"`
	Names         []string `json:"names,omitempty"`
	Body          []Op     `json:"body,omitempty"`
	Catch         []Op     `json:"catch,omitempty"`
	Branches      [][]Op   `json:"branches,omitempty"`
	Then          [][]Op   `json:"then,omitempty"`
	Limit         int      `json:"limit,omitempty"`
	Block         bool     `json:"block,omitempty"`
	Added         bool     `json:"added,omitempty"`
	Shield        bool     `json:"shield,omitempty"`
	ViaShielded   bool     `json:"via_shielded,omitempty"`
	UntilMs       int64    `json:"until_ms,omitempty"`
	Children      []string `json:"children,omitempty"`
	Attempts      int      `json:"attempts,omitempty"`
	TimeoutMs     int64    `json:"timeout_ms,omitempty"`
	CancelAfterMs int64    `json:"cancel_after_ms,omitempty"`
	Rethrow       bool     `json:"rethrow,omitempty"`
	Stubborn      bool     `json:"stubborn,omitempty"`
	AllowFailure  bool     `json:"allow_failure,omitempty"`
	ForgetParent  bool     `json:"forget_parent,omitempty"`
	OneByOne      bool     `json:"one_by_one,omitempty"`
	OnMessage     bool     `json:"old,omitempty"` // only the worker of 0.5.0 has the message's own step, sleep and wait
}

func scope(body ...Op) Op      { return Op{Op: "flow", Body: body} }
func step(name string) Op      { return Op{Op: "step", Name: name} }
func wait(name string) Op      { return Op{Op: "wait", Name: name} }
func first(names ...string) Op { return Op{Op: "first", Names: names} }
func results(name string) Op   { return Op{Op: "results", Name: name} }
func try(body ...Op) Op        { return Op{Op: "try", Body: body} }
func removed(name string) Op   { return Op{Op: "removed", Name: name} }

func patched(name string, body ...Op) Op { return Op{Op: "patched", Name: name, Body: body} }

// pause is the language's own timer, of which the scope knows nothing.
func pause(length time.Duration) Op { return Op{Op: "pause"}.within(length) }

// nap is a sleep that ends by itself.
func nap(name string) Op { return Op{Op: "sleep", Name: name}.within(20 * time.Millisecond) }

func send(name string, children ...string) Op { return Op{Op: "send", Name: name, Children: children} }

// all and race make each op a branch.
func all(ops ...Op) Op  { return Op{Op: "all", Branches: branches(ops)} }
func race(ops ...Op) Op { return Op{Op: "race", Branches: branches(ops)} }

// allOf runs branches of several ops.
func allOf(each ...[]Op) Op { return Op{Op: "all", Branches: each} }

func branches(ops []Op) (each [][]Op) {
	for _, op := range ops {
		each = append(each, []Op{op})
	}
	return each
}

func (o Op) within(timeout time.Duration) Op {
	o.TimeoutMs = timeout.Milliseconds()
	return o
}

func (o Op) tries(attempts int) Op {
	o.Attempts = attempts
	return o
}

func (o Op) catch(ops ...Op) Op {
	o.Catch = ops
	return o
}

func (o Op) rethrow() Op {
	o.Rethrow = true
	return o
}

// then gives each branch of a race the op that follows if it wins.
func (o Op) then(ops ...Op) Op {
	o.Then = branches(ops)
	return o
}

func (o Op) cancelAfter(limit time.Duration) Op {
	o.CancelAfterMs = limit.Milliseconds()
	return o
}

func (o Op) added() Op {
	o.Added = true
	return o
}

func guard(body ...Op) Op    { return Op{Op: "guard", Body: body} }
func restart(body string) Op { return Op{Op: "restart", Name: body} }

func (o Op) shielded() Op {
	o.Shield = true
	return o
}

func (o Op) viaShielded() Op {
	o.ViaShielded = true
	return o
}

func (o Op) until(t time.Time) Op {
	o.UntilMs = t.UnixMilli()
	return o
}

func (o Op) blocking() Op {
	o.Block = true
	return o
}
