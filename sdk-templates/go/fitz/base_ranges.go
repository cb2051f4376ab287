package fitz

import (
	"cmp"
	"fmt"
	"slices"
	"time"
)

// checkRange reports an option that is not from least to most. NaN is in no range.
func checkRange[T cmp.Ordered](name string, value, least, most T) error {
	if value >= least && value <= most {
		return nil
	}
	return fmt.Errorf("%s must be from %v to %v, not %v", name, least, most, value)
}

// checkMinimum reports an option that is below least, or NaN.
func checkMinimum[T cmp.Ordered](name string, value, least T) error {
	if value >= least {
		return nil
	}
	return fmt.Errorf("%s must be at least %v, not %v", name, least, value)
}

// checkSeconds reports an option that has a fraction of a second.
func checkSeconds(name string, value time.Duration) error {
	if value%time.Second == 0 {
		return nil
	}
	return fmt.Errorf("%s must be whole seconds, not %v", name, value)
}

// checkWord reports an option that is none of its words.
func checkWord[Word ~string](name string, value Word, words ...Word) error {
	if slices.Contains(words, value) {
		return nil
	}
	return fmt.Errorf("%s must be one of %v, not %q", name, slices.Clone(words), value)
}

// valueOr returns the value of an option that may be nil.
func valueOr[T any](option *T, otherwise T) T {
	if option == nil {
		return otherwise
	}
	return *option
}
