package descriptor

import "strings"

// LargeValue is a field of bytes with the field that names a file in its place, if the bytes exceed their bound.
// Programs see only the bytes: the SDK uploads and fetches the file.
type LargeValue struct {
	Inline, File *Field
}

// NamesLargeValue reports whether a field is the File of a LargeValue.
func (f *Field) NamesLargeValue() bool { return f.Format == "large_value" }

// inlineValue returns the field whose place such a file takes, or nil.
func (f *Field) inlineValue() *Field {
	name, named := strings.CutSuffix(f.Name, "_file")
	if inline := f.Owner.Value(name); named && inline != nil && inline.Kind == Blob {
		return inline
	}
	return nil
}

// LargeValue returns that of a record, without those of the structs inside it. r may be nil.
func (r *Record) LargeValue() (_ LargeValue, found bool) {
	if r == nil {
		return LargeValue{}, false
	}
	for _, f := range r.Values() {
		if f.NamesLargeValue() && f.inlineValue() != nil {
			return LargeValue{f.inlineValue(), f}, true
		}
	}
	return LargeValue{}, false
}

// MayBeLarge reports whether a field is the Inline of a LargeValue.
func (f *Field) MayBeLarge() bool {
	large, found := f.Owner.LargeValue()
	return found && large.Inline == f
}
