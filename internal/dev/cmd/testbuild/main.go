// Command testbuild prints the path of the shared test build of a program, for tests that are not written in Go.
//
//	testbuild broker/cmd/fitzd
package main

import (
	"fmt"
	"log"
	"os"

	"github.com/fitzwire/fitz/internal/testenv/testtool"
)

func main() {
	log.SetFlags(0)
	if len(os.Args) != 2 {
		log.Fatal("usage: testbuild PACKAGE")
	}
	binary, err := testtool.Build(os.Args[1])
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(binary)
}
