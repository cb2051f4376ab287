package endpoint

import (
	"reflect"
	"strings"

	"github.com/fitzwire/fitz/internal/httpshape"
)

// fieldToSet returns the Go field at a member's path, and marks everything on the way as present.
func fieldToSet(v reflect.Value, path string) reflect.Value {
	for path != "" {
		var step string
		step, path, _ = strings.Cut(path, ".")
		step, single := strings.CutSuffix(step, httpshape.Single)
		step, flagged := strings.CutSuffix(step, httpshape.Flagged)
		if flagged {
			v.FieldByName("Has" + step).SetBool(true)
		}
		v = v.FieldByName(step)
		if single {
			if v.Len() == 0 {
				appendItem(v)
			}
			v = v.Index(0)
		}
	}
	return v
}

// fieldToRead returns the Go field at a member's path, and whether everything on the way is present.
func fieldToRead(v reflect.Value, path string) (_ reflect.Value, present bool) {
	present = true
	for path != "" {
		var step string
		step, path, _ = strings.Cut(path, ".")
		step, single := strings.CutSuffix(step, httpshape.Single)
		step, flagged := strings.CutSuffix(step, httpshape.Flagged)
		present = present && (!flagged || v.FieldByName("Has"+step).Bool())
		v = v.FieldByName(step)
		if single {
			v = v.Index(0)
		}
	}
	return v, present
}

// clearField gives the Go field at a member's path its zero value, and marks it as absent if it has a flag.
func clearField(v reflect.Value, path string) {
	fieldToSet(v, path).SetZero()
	if path, flagged := strings.CutSuffix(path, httpshape.Flagged); flagged {
		last := strings.LastIndexByte(path, '.') + 1
		fieldToSet(v, path[:last]+"Has"+path[last:]).SetBool(false)
	}
}

// appendItem adds a zero item to a slice and returns it.
func appendItem(slice reflect.Value) reflect.Value {
	n := slice.Len()
	slice.Grow(1)
	slice.SetLen(n + 1)
	return slice.Index(n)
}
