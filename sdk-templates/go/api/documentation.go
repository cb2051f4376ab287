package main

import (
	"fmt"
	"regexp"
	"strings"
)

// citation matches a line with a rule id such as Q-31, or with a section of a page of the specification.
var citation = regexp.MustCompile(`(?m)^.*(\b[A-Z]{1,2}-\d{2,3}\b|\.md section).*$`)

// checkDocumentation fails if what go doc shows of a package cites the specification, which its users do not read.
func checkDocumentation(module, importPath string) error {
	text, err := goTool("-C", module, "doc", "-all", importPath)
	if err != nil {
		return err
	}
	if lines := citation.FindAllString(text, -1); len(lines) > 0 {
		return fmt.Errorf("the public documentation of %s cites the specification:\n%s", importPath, strings.Join(lines, "\n"))
	}
	return nil
}
