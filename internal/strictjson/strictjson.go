// Package strictjson takes JSON apart with encoding/json/jsontext, for parsers whose errors name the member. It hides
// nothing: it yields a repeated key twice, keeps each value byte for byte, and rejects half of a surrogate pair.
//
// Except for Depth, every function needs UTF-8 text that passed json.Valid, without white space around it.
package strictjson

import (
	"bytes"
	"encoding/hex"
	"encoding/json/jsontext"
	"errors"
	"iter"
	"strings"
)

// newDecoder leaves repeated keys and surrogates to the caller, which knows the member's name.
func newDecoder(text []byte) *jsontext.Decoder {
	return jsontext.NewDecoder(bytes.NewBuffer(text), jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true))
}

// Depth returns how deeply the arrays and objects of a text nest before its first syntax error.
func Depth(text []byte) (deepest int) {
	for decoder := newDecoder(text); ; {
		if _, err := decoder.ReadToken(); err != nil {
			return deepest
		}
		deepest = max(deepest, decoder.StackDepth())
	}
}

// Items yields the items of an array with their indexes. They are parts of array, not copies.
func Items(array []byte) iter.Seq2[int, []byte] {
	return func(yield func(int, []byte) bool) {
		decoder := newDecoder(array)
		_, _ = decoder.ReadToken() // the opening bracket
		for i := 0; ; i++ {
			value, err := decoder.ReadValue()
			end := int(decoder.InputOffset())
			if err != nil || !yield(i, array[end-len(value):end]) { // the closing bracket is no value
				return
			}
		}
	}
}

// Members yields the keys of an object, still as JSON strings, with their values.
func Members(object []byte) iter.Seq2[[]byte, []byte] {
	return func(yield func(key, value []byte) bool) {
		var key []byte
		for i, item := range Items(object) { // keys and values alternate
			if i%2 == 0 {
				key = item
			} else if !yield(key, item) {
				return
			}
		}
	}
}

// String returns the text of a string. Its errors, like those of Bool and UUID, read well after a member's name.
func String(value []byte) (string, error) {
	switch {
	case value[0] != '"':
		return "", errors.New("must be a string")
	case bytes.IndexByte(value, '\\') < 0:
		return string(value[1 : len(value)-1]), nil
	}
	text, err := jsontext.AppendUnquote(nil, value)
	if err != nil { // the only error that json.Valid lets pass
		return "", errors.New("has half of a surrogate pair")
	}
	return string(text), nil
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
