package contract

import "slices"

// accessOf has the narrowest access levels with which a verb's methods work.
var accessOf = map[Verb][]string{
	Sends:     {"send"},
	Awaits:    {"await"},
	Consumes:  {"consume"},
	Manages:   {"write"},
	Appends:   {"write"},
	Reads:     {"read"},
	Writes:    {"read", "write"},
	Calls:     {"call"},
	Serves:    {"serve"},
	Publishes: {"write"},
}

// Grants returns the permissions that the service needs, sorted and without duplicates. A route's
// parameters become wildcards, because a wildcard handle needs one permission for all its routes.
func (s *Service) Grants() []string {
	grants := []string{}
	for _, use := range s.Uses {
		for _, access := range accessOf[use.Verb] {
			grants = append(grants, use.Entry.Route.Selector()+"#"+access)
		}
		if use.Verb == Consumes && use.Entry.Kind == Consumer { // its worker asks whether the consumer exists
			grants = append(grants, use.Entry.Route.Selector()+"#read")
		}
	}
	slices.Sort(grants)
	return slices.Compact(grants)
}
