package main

import (
	"fmt"
	"strings"
)

// init prints the lines that fitz commit reads, and how it splits them into words.
func init() {
	for name, operands := range partOperands {
		fmt.Printf("key\tfitz commit input %s\t%s\n", name, strings.Join(operands, " "))
	}
	for _, text := range []string{
		`# a comment`,
		`KV Put kv://a/b/c  key #value`,
		`kv insert kv://a/b/c "two words" ""`,
		`kv del kv://a/b/c it's`,
		`kv check kv://a/b/c key 0`,
		`queue send queue://a/b/c {"id":1}`,
		`stream append stream://a/b/c "\"\\\n\x00\u00e9"`,
	} {
		words, _, _ := splitWords(text) // parse returns the same error
		result := fmt.Sprintf("%q", words)
		if _, err := new(commitCmd).parse(1, text); err != nil {
			result = err.Error()
		}
		fmt.Printf("sample\tfitz commit input %s\t%s\n", text, result)
	}
}
