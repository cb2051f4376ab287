// Command fitz is the command line for the seven domains of a broker and for its operators.
package main

import (
	"context"
	"os"
)

func main() {
	os.Exit(run(context.Background(), stdio{os.Args[1:], os.Environ(), os.Stdin, os.Stdout, os.Stderr}))
}
