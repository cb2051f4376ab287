// Command fitz-driver is the conformance driver of the Go SDK: it does what a test runner tells it on standard input and reports on standard
// output, one JSON object in a line. docs/conformance/driver-protocol.md describes the commands.
package main

import (
	"log"
	"os"

	"github.com/fitzwire/fitz/internal/testenv/settle"
	"github.com/fitzwire/fitz/sdk-templates/go/driver"
)

func main() {
	in, err := settle.Stdin()
	if err != nil {
		log.Fatal(err)
	}
	os.Exit(driver.Run(in, os.Stdout, os.Stderr))
}
