package main

import (
	"encoding/xml"
	"fmt"
	"strings"
	"unicode/utf8"
)

// nuget.org's limits.
const (
	nugetBytesMax       = 250 << 20
	nugetDescriptionMax = 4000
)

// checkNugetPackage applies nuget.org's rules to a package. dotnet has no dry run.
func checkNugetPackage(f file) error {
	files, err := unpacked(f.name, f.content)
	if err != nil {
		return err
	}
	var nuspec struct {
		ID          string `xml:"metadata>id"`
		Version     string `xml:"metadata>version"`
		Authors     string `xml:"metadata>authors"`
		Description string `xml:"metadata>description"`
		Readme      string `xml:"metadata>readme"`
	}
	manifest := strings.TrimSuffix(f.name, "."+version+".nupkg") + ".nuspec"
	if err := xml.Unmarshal(fileNamed(files, manifest).content, &nuspec); err != nil {
		return fmt.Errorf("%s is missing or malformed: %w", manifest, err)
	}
	var rules ruleCheck
	rules.require(len(f.content) <= nugetBytesMax, "it is larger than %d MiB", nugetBytesMax>>20)
	rules.require(f.name == nuspec.ID+"."+nuspec.Version+".nupkg", "its manifest is that of %s %s", nuspec.ID, nuspec.Version)
	rules.require(nuspec.Authors != "", "it has no authors")
	rules.require(nuspec.Description != "" && utf8.RuneCountInString(nuspec.Description) <= nugetDescriptionMax,
		"its description must have 1 to %d characters", nugetDescriptionMax)
	rules.require(nuspec.Readme == "" || len(fileNamed(files, nuspec.Readme).content) > 0, "its README %s is missing or empty", nuspec.Readme)
	return rules.result("nuget.org")
}
