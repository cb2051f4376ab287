package model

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
