package main

import (
	"fmt"
	"io"
	"unicode/utf8"

	"github.com/alecthomas/kong"
)

// bytesArg is an argument that need not be UTF-8. The parser would mend a string.
type bytesArg struct{ value string }

// Decode is part of kong.MapperValue.
func (b *bytesArg) Decode(ctx *kong.DecodeContext) error {
	token, err := ctx.Scan.PopValue("body")
	b.value = fmt.Sprint(token.Value)
	return err
}

// body returns the bytes of an argument, for - those of standard input.
func (a *app) body(argument bytesArg, most int) (body []byte, err error) {
	if body = []byte(argument.value); argument.value == "-" {
		body, err = io.ReadAll(io.LimitReader(a.stdin, int64(most)+1))
	}
	if len(body) > most {
		return nil, usage("body: at most %d bytes fit with this route", most)
	}
	return body, err
}

// printBody prints an object with a body, as text where it is text.
func (a *app) printBody(object map[string]any, body []byte) error {
	if utf8.Valid(body) {
		object["body"] = string(body)
	} else {
		object["body_base64"] = body
	}
	return a.printJSON(a.stdout, object)
}
