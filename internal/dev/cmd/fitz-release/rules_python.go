package main

import (
	"bytes"
	"crypto/sha256"
	"encoding/base64"
	"encoding/csv"
	"fmt"
	"net/mail"
	"regexp"
	"strconv"
	"strings"
	"unicode/utf8"
)

// PyPI's limits. The one on size is its default, which a project can have raised.
const (
	pypiBytesMax   = 100 << 20
	pypiSummaryMax = 512
)

// pypiPlatform matches the platform tags that PyPI accepts for x86-64 and Arm64.
var pypiPlatform = regexp.MustCompile(`^(any|win_(amd64|arm64)|macosx_(10_\d+|(1[1-5]|26)_0)_(x86_64|arm64|universal2)|` +
	`(manylinux2014|(many|musl)linux_\d+_\d+)_(x86_64|aarch64))$`)

var projectSeparators = regexp.MustCompile(`[-_.]+`)

// checkPythonPackage applies the rules of PyPI that twine check omits to a wheel or a source package, and returns its
// metadata.
func checkPythonPackage(f file) (mail.Header, error) {
	files, err := unpacked(f.name, f.content)
	if err != nil {
		return nil, err
	}
	project, _, _ := strings.Cut(f.name, "-")
	stem, isWheel := project+"-"+version, strings.HasSuffix(f.name, ".whl")
	manifest, licences := stem+"/PKG-INFO", stem+"/"
	if isWheel {
		manifest, licences = stem+".dist-info/METADATA", stem+".dist-info/licenses/"
	}
	message, err := mail.ReadMessage(bytes.NewReader(fileNamed(files, manifest).content))
	if err != nil {
		return nil, fmt.Errorf("%s is missing or malformed: %w", manifest, err)
	}
	metadata := message.Header
	var rules ruleCheck
	rules.require(len(f.content) <= pypiBytesMax, "it is larger than %d MiB", pypiBytesMax>>20)
	normalized := projectSeparators.ReplaceAllString(strings.ToLower(metadata.Get("Name")), "_") + "-" + metadata.Get("Version")
	rules.require(normalized == stem, "its metadata asks for a file name that starts with %s", normalized)
	rules.require(utf8.RuneCountInString(metadata.Get("Summary")) <= pypiSummaryMax, "its summary has more than %d characters", pypiSummaryMax)
	for _, name := range metadata["License-File"] {
		rules.require(fileNamed(files, licences+name).name != "", "%s is missing", licences+name)
	}
	for _, dependency := range metadata["Requires-Dist"] {
		rules.require(!strings.Contains(dependency, "@"), "it depends on a URL: %s", dependency)
	}
	if isWheel {
		checkWheel(&rules, f, files, stem+".dist-info/")
	} else {
		for _, member := range files {
			rules.require(strings.HasPrefix(member.name, stem+"/"), "%s is outside the folder %s", member.name, stem)
		}
	}
	return metadata, rules.result("PyPI")
}

// checkWheel applies the rules for wheels only. info is the folder of its metadata.
func checkWheel(rules *ruleCheck, wheel file, files []file, info string) {
	err := checkZipLayout(wheel.content)
	rules.require(err == nil, "%v", err)
	platforms := strings.TrimSuffix(wheel.name[strings.LastIndex(wheel.name, "-")+1:], ".whl")
	for platform := range strings.SplitSeq(platforms, ".") {
		rules.require(pypiPlatform.MatchString(platform), "the platform tag %s is unsupported", platform)
	}
	rules.require(fileNamed(files, info+"WHEEL").name != "", "%sWHEEL is missing", info)

	record := csv.NewReader(bytes.NewReader(fileNamed(files, info+"RECORD").content))
	record.FieldsPerRecord = 3
	rows, err := record.ReadAll()
	if err != nil || rows == nil {
		rules.require(false, "%sRECORD is missing or malformed", info)
		return
	}
	recorded := map[string][2]string{}
	for _, row := range rows {
		recorded[row[0]] = [2]string(row[1:])
		rules.require(fileNamed(files, row[0]).name != "", "RECORD lists %s, which is missing", row[0])
	}
	for _, f := range files {
		digest := sha256.Sum256(f.content)
		want := [2]string{"sha256=" + base64.RawURLEncoding.EncodeToString(digest[:]), strconv.Itoa(len(f.content))}
		exempt := f.name == info+"RECORD" || strings.HasSuffix(f.name, "/")
		rules.require(exempt || recorded[f.name] == want, "RECORD lacks the digest and size of %s", f.name)
	}
}
