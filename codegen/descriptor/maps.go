package descriptor

// IsMap reports whether a list is a map from string to string to programs. That includes the headers of hand-written
// methods, whose struct has no key method.
func (f *Field) IsMap() bool {
	if f.Kind != List || f.Elem.Kind != Structure || len(f.Elem.Record.Values()) != 2 {
		return false
	}
	pair := f.Elem.Record
	for _, part := range pair.Values() {
		if part.Kind != Text || part.Optional() {
			return false
		}
	}
	return pair.method.Map || f.Name == "headers"
}
