package model

import "cmp"

// AccessLevel is a kind of access that an operation can need.
type AccessLevel struct {
	Name, Doc string
	Within    string // the level that includes it, if it is a narrow one
}

// AccessLevels are all levels. Their numbers in generated code follow this order, so a new one goes last.
var AccessLevels = []AccessLevel{
	{"read", "may look", ""},
	{"write", "may change", ""},
	{"all", "may do everything", ""},
	{"session", "needs no grant, only the session", ""},
	{"send", "may send messages to a queue", "write"},
	{"consume", "may take and settle the messages of a queue", "write"},
	{"call", "may call a route", "write"},
	{"serve", "may receive the calls of a route", "all"},
	{"exchange", "may send the payload of a call or of its answer, which call and serve both allow", ""},
	{"await", "may read and wait for the record of a job", "write"},
}

// Includes reports whether every permission that grants level also grants other.
func Includes(level, other string) bool {
	for _, l := range AccessLevels {
		if l.Name == other && l.Within == level {
			return true
		}
	}
	return level == other || level == "all"
}

// Need is one access that a request needs.
type Need struct {
	Pos           Pos
	Level, Scheme string
	Of            string // what the routes are, such as "the queue"
	Everything    bool   // on all routes of the scheme
	Optional      bool   // only if the request names such a route
	With, Unless  string // conditions, "" for none
}

// Needs returns every access that a request on routes of the scheme needs, first the one that dispatch checks.
func (a *Access) Needs(scheme string) []*Need {
	switch {
	case a == nil:
		return nil
	case a.Level == "session":
		return a.Also
	}
	own := &Need{
		Pos: a.Pos, Level: a.Level, Scheme: scheme, Of: "the " + cmp.Or(a.On, "routes"),
		Everything: a.As == "everything", Unless: a.Unless,
	}
	return append([]*Need{own}, a.Also...)
}
