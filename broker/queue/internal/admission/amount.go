package admission

// Amount is room in each form that a limit counts.
type Amount struct {
	Jobs  int64
	Index int64 // bytes in memory
	Rows  int64 // bytes of bodies, values and results in their rows
	Files int64 // bytes of large values
}

// Unit is what a limit counts.
type Unit uint8

const (
	Jobs Unit = iota
	Index
	Rows
	Files
	Stored // all bytes; those of the index stand for the keys and options that rows have besides their values
)

// In returns the amount as a limit with that unit counts it.
func (a Amount) In(u Unit) int64 {
	return [...]int64{a.Jobs, a.Index, a.Rows, a.Files, a.Index + a.Rows + a.Files}[u]
}

// Plus returns the sum of both.
func (a Amount) Plus(b Amount) Amount {
	return Amount{a.Jobs + b.Jobs, a.Index + b.Index, a.Rows + b.Rows, a.Files + b.Files}
}

// Times returns a multiple, or with -1 what undoes the amount.
func (a Amount) Times(n int64) Amount {
	return Amount{a.Jobs * n, a.Index * n, a.Rows * n, a.Files * n}
}
