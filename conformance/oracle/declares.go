package oracle

// declared adds what a domain file has under "declares": rows in the form of the shared files.
func (l *loader) declared(rows node) {
	l.bounds(rows)
	l.errors(rows)
	l.schemes(rows)
	l.capabilities(rows)
}
