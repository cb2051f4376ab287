package model

// Audit is what the audit log records of a request.
type Audit struct {
	Pos   Pos
	Event string   // "" for none
	Route string   // the request field that names what is affected; "" if the handler records it
	Shows []*Shown // further keys of the line
	When  string   // the case in which the handler records it

	OnlyWithSettings bool // a request without options changes nothing
	Routine          bool // repeats for a route are only counted
}

// Shown is a key of an audit line, with the request field that gives its value.
type Shown struct {
	Pos        Pos
	Key, Field string
}

// Recorded reports whether the request can cause a line.
func (a *Audit) Recorded() bool { return a != nil && a.Event != "" }

// EffectiveAudit returns the path's key audit, or the default for a specification without it.
func (p *AdminPath) EffectiveAudit() string {
	switch {
	case p.Audit != "":
		return p.Audit
	case p.Changes:
		return "change"
	case p.Guarded:
		return "read"
	}
	return "none"
}
