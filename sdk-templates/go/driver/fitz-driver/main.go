// Command fitz-driver is the conformance driver of the Go SDK: it does what a test runner tells it on standard input and reports on standard
// output, one JSON object in a line. docs/conformance/driver-protocol.md describes the commands.
package main

import (
	"os"

	"github.com/fitzwire/fitz/sdk-templates/go/driver"
)

func main() { os.Exit(driver.Run(os.Stdin, os.Stdout, os.Stderr)) }
