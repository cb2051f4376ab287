package display

import "fmt"

// Counted returns a number with a noun, which gets a plural s unless the number is 1.
func Counted(count uint64, thing string) string {
	if count != 1 {
		thing += "s"
	}
	return fmt.Sprint(count, " ", thing)
}
