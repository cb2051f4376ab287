package model

// UserRanges are the numbers that are reserved for users' own domains. No release takes any of them.
type UserRanges struct {
	Domains      *ReservedRange // domain numbers
	Codes        *ReservedRange // error codes
	Capabilities *ReservedRange // bits
}

// Has reports whether a number is in the range.
func (r *ReservedRange) Has(number int) bool { return r.From <= number && number <= r.To }
