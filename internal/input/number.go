package input

import (
	"fmt"
	"math/big"
	"regexp"
	"strconv"
	"strings"
	"time"
)

var (
	wholeNumber = regexp.MustCompile(`^([0-9]+|[0-9]{1,3}(_[0-9]{3})+)$`)
	// quantity is a number and its unit at the start of a string.
	quantity = regexp.MustCompile(`^([0-9]{1,30}(?:\.[0-9]{1,30})?|\.[0-9]{1,30})[\s\p{Zs}]*(\pL+)[\s\p{Zs}]*`)
)

// Number reads a whole number that is not negative, such as 10000 or 10_000. A leading zero could mean octal, and a
// comma or a point could start a fraction, so they are errors.
func Number(text string) (int64, error) {
	digits := Clean(text)
	switch {
	case strings.ContainsAny(digits, ",."):
		return 0, fmt.Errorf("%q is not a whole number: write it without commas and points", text)
	case !wholeNumber.MatchString(digits):
		return 0, fmt.Errorf("%q is not a whole number", text)
	case len(digits) > 1 && digits[0] == '0':
		return 0, fmt.Errorf("%q has a leading zero", text)
	}
	n, err := strconv.ParseInt(strings.ReplaceAll(digits, "_", ""), 10, 64)
	if err != nil {
		return 0, fmt.Errorf("%q is not a whole number that fits", text)
	}
	return n, nil
}

// bare reports whether text is meant as a number without a unit.
func bare(text string) bool { return strings.Trim(Clean(text), "0123456789_,.-") == "" }

// times returns the product of a number that quantity matched and its unit, rounded down.
func times(number string, unit int64) *big.Int {
	product, _ := new(big.Rat).SetString(number)
	product.Mul(product, new(big.Rat).SetInt64(unit))
	return new(big.Int).Quo(product.Num(), product.Denom())
}

var sizeUnits = map[string]int64{
	"b": 1, "byte": 1, "bytes": 1,
	"kb": 1e3, "mb": 1e6, "gb": 1e9, "tb": 1e12,
	"kib": 1 << 10, "mib": 1 << 20, "gib": 1 << 30, "tib": 1 << 40,
	"ki": 1 << 10, "mi": 1 << 20, "gi": 1 << 30, "ti": 1 << 40,
}

// Size reads a number of bytes, such as 4096, 1GB (powers of 1000) or 1.5 MiB (powers of 1024). 64M is an error: Docker
// reads it as 64MiB and Kubernetes as 64MB.
func Size(text string) (int64, error) {
	if bare(text) {
		return Number(text)
	}
	var number, unit string
	if parts := quantity.FindStringSubmatch(Clean(text)); parts != nil && parts[0] == Clean(text) {
		number, unit = parts[1], strings.ToLower(parts[2])
	}
	switch {
	case sizeUnits[unit] != 0:
	case len(unit) == 1 && sizeUnits[unit+"b"] != 0:
		prefix := number + strings.ToUpper(unit)
		return 0, fmt.Errorf("%q is ambiguous: write %sB (powers of 1000) or %siB (powers of 1024)", text, prefix, prefix)
	default:
		return 0, fmt.Errorf("%q is not a size such as 4096, 1.5GB or 64MiB", text)
	}
	size := times(number, sizeUnits[unit])
	if !size.IsInt64() {
		return 0, fmt.Errorf("%q is too large", text)
	}
	return size.Int64(), nil
}

const day = 24 * time.Hour

var timeUnits = map[string]time.Duration{
	"ns": time.Nanosecond, "us": time.Microsecond, "µs": time.Microsecond, "μs": time.Microsecond,
	"ms": time.Millisecond, "msec": time.Millisecond, "millisecond": time.Millisecond, "milliseconds": time.Millisecond,
	"s": time.Second, "sec": time.Second, "secs": time.Second, "second": time.Second, "seconds": time.Second,
	"m": time.Minute, "min": time.Minute, "mins": time.Minute, "minute": time.Minute, "minutes": time.Minute,
	"h": time.Hour, "hr": time.Hour, "hrs": time.Hour, "hour": time.Hour, "hours": time.Hour,
	"d": day, "day": day, "days": day,
	"w": 7 * day, "week": 7 * day, "weeks": 7 * day,
}

// Duration reads what time.ParseDuration reads, and also days, weeks, spaces and units in words: 7d, 1h 30m, 5 minutes.
// A day is 24 hours.
func Duration(text string) (time.Duration, error) {
	rest := Clean(text)
	if d, err := time.ParseDuration(rest); err == nil {
		return d, nil
	}
	if wholeNumber.MatchString(rest) {
		return 0, fmt.Errorf("%q needs a unit, such as %ss or %sm", text, rest, rest)
	}
	total := new(big.Int)
	for more := true; more; more = rest != "" {
		parts := quantity.FindStringSubmatch(rest)
		switch {
		case parts == nil || timeUnits[strings.ToLower(parts[2])] == 0:
			return 0, fmt.Errorf("%q is not a duration such as 500ms, 5s, 1.5h or 7d", text)
		case parts[2] == "M":
			return 0, fmt.Errorf("%q is ambiguous: write m for minutes, and months in days", text)
		}
		total.Add(total, times(parts[1], int64(timeUnits[strings.ToLower(parts[2])])))
		rest = rest[len(parts[0]):]
	}
	if !total.IsInt64() {
		return 0, fmt.Errorf("%q is too long", text)
	}
	return time.Duration(total.Int64()), nil
}

// DurationIn reads a setting that counts in unit: a bare Number, or a Duration that is a whole number of units.
func DurationIn(text string, unit time.Duration) (int64, error) {
	if bare(text) {
		return Number(text)
	}
	d, err := Duration(text)
	switch {
	case err != nil:
		return 0, err
	case d < 0:
		return 0, fmt.Errorf("%q is negative", text)
	case d%unit != 0:
		return 0, fmt.Errorf("%q is not a multiple of %v", text, unit)
	}
	return int64(d / unit), nil
}
