// Package strictjson takes valid JSON apart without copying it. Unlike encoding/json, it hides nothing: it yields a
// repeated key twice, keeps each value byte for byte, and rejects half of a surrogate pair.
//
// Except for Depth, every function needs text that passed json.Valid, without white space around it.
package strictjson

import (
	"bytes"
	"encoding/hex"
	"encoding/json"
	"errors"
	"iter"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf16"
)

// Depth returns how deeply the arrays and objects of any text nest.
func Depth(text []byte) (deepest int) {
	for i, depth := 0, 0; i < len(text); i++ {
		switch text[i] {
		case '"':
			i = closingQuote(text, i)
		case '{', '[':
			depth++
			deepest = max(deepest, depth)
		case '}', ']':
			depth--
		}
	}
	return deepest
}

// closingQuote returns the index at which the string that starts at open ends.
func closingQuote(text []byte, open int) int {
	i := open + 1
	for ; i < len(text) && text[i] != '"'; i++ {
		if text[i] == '\\' {
			i++
		}
	}
	return i
}

// Items yields the items of an array with their indexes.
func Items(array []byte) iter.Seq2[int, []byte] {
	return func(yield func(int, []byte) bool) {
		rest := bytes.TrimSpace(array[1 : len(array)-1])
		for i := 0; len(rest) > 0; i++ {
			var item []byte
			item, rest = cutValue(rest)
			if !yield(i, item) {
				return
			}
		}
	}
}

// Members yields the keys of an object, still as JSON strings, with their values.
func Members(object []byte) iter.Seq2[[]byte, []byte] {
	return func(yield func(key, value []byte) bool) {
		for rest := bytes.TrimSpace(object[1 : len(object)-1]); len(rest) > 0; {
			var key, value []byte
			key, rest = cutValue(rest)
			value, rest = cutValue(rest)
			if !yield(key, value) {
				return
			}
		}
	}
}

// cutValue splits text at the comma or colon after its first value.
func cutValue(text []byte) (value, rest []byte) {
	for i, depth := 0, 0; i < len(text); i++ {
		switch text[i] {
		case '"':
			i = closingQuote(text, i)
		case '{', '[':
			depth++
		case '}', ']':
			depth--
		case ',', ':':
			if depth == 0 {
				return bytes.TrimSpace(text[:i]), text[i+1:]
			}
		}
	}
	return bytes.TrimSpace(text), nil
}

// String returns the text of a string. Its errors, like those of Bool and UUID, read well after a member's name.
func String(value []byte) (string, error) {
	switch {
	case value[0] != '"':
		return "", errors.New("must be a string")
	case bytes.IndexByte(value, '\\') < 0:
		return string(value[1 : len(value)-1]), nil
	case hasLoneSurrogate(value):
		return "", errors.New("has half of a surrogate pair")
	}
	var text string
	err := json.Unmarshal(value, &text)
	return text, err
}

const escapeBytes = len(`\u0000`)

func hasLoneSurrogate(value []byte) bool {
	for i := 0; i < len(value); i++ {
		if value[i] != '\\' {
			continue
		}
		if first := escaped(value[i:]); utf16.IsSurrogate(first) {
			i += escapeBytes
			if utf16.DecodeRune(first, escaped(value[i:])) == unicode.ReplacementChar {
				return true
			}
		}
		i++
	}
	return false
}

// escaped returns the code of the \u escape that text starts with, or 0.
func escaped(text []byte) rune {
	if !bytes.HasPrefix(text, []byte(`\u`)) {
		return 0
	}
	code, _ := strconv.ParseUint(string(text[2:escapeBytes]), 16, 16) // the syntax has been checked
	return rune(code)
}

// Bool returns the value of true or false.
func Bool(value []byte) (bool, error) {
	if string(value) != "true" && string(value) != "false" {
		return false, errors.New("must be true or false")
	}
	return string(value) == "true", nil
}

// UUID reads the text of a UUID, with or without hyphens.
func UUID(text string) (id [16]byte, err error) {
	decoded, err := hex.DecodeString(strings.ReplaceAll(text, "-", ""))
	if err != nil || len(decoded) != len(id) {
		return id, errors.New("must be 32 hexadecimal digits")
	}
	return [16]byte(decoded), nil
}
