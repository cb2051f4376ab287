package main

import (
	"bytes"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"slices"
	"strings"

	"github.com/fitzwire/fitz/internal/dev/languages"
)

const (
	wheelProject = "fitzwire-broker"
	wheelModule  = "fitzwire_broker"
	wheelInfo    = wheelModule + "-" + version + ".dist-info"
	// wheelScripts is what an installer puts on the environment's path, so no Python runs between a user and a program.
	wheelScripts = wheelModule + "-" + version + ".data/scripts"
	anyPlatform  = "any"
)

// wheelPlatforms has each target's platform tags. The Linux programs are static, so they run with glibc and with musl.
// Go 1.27 needs macOS 13.
var wheelPlatforms = map[target]string{
	{"linux", "amd64"}:   "manylinux2014_x86_64.manylinux_2_17_x86_64.musllinux_1_1_x86_64",
	{"linux", "arm64"}:   "manylinux2014_aarch64.manylinux_2_17_aarch64.musllinux_1_1_aarch64",
	{"darwin", "amd64"}:  "macosx_13_0_x86_64",
	{"darwin", "arm64"}:  "macosx_13_0_arm64",
	{"windows", "amd64"}: "win_amd64",
	{"windows", "arm64"}: "win_arm64",
}

func wheelName(platforms string) string {
	return fmt.Sprintf("%s-%s-py3-none-%s.whl", wheelModule, version, platforms)
}

// wheel returns the wheel for some platform tags, which carries these programs. PyPA's wheel tools would need Python,
// where a clone needs only Go, and their bytes would depend on its zlib. checkPythonPackage applies PyPI's rules instead.
func (p brokerPacker) wheel(platforms string, carried []file) (file, error) {
	module, err := p.readFolder("sdk-templates/python/broker/"+wheelModule, "__init__.py", "__main__.py", "py.typed")
	if err != nil {
		return file{}, err
	}
	legal, err := p.legal()
	if err != nil {
		return file{}, err
	}
	metadata := fmt.Appendf(nil, "Metadata-Version: 2.4\nName: %s\nVersion: %s\nSummary: %s\nProject-URL: Source, %s\n",
		wheelProject, version, brokerSummary, languages.Repository)
	metadata = append(metadata, "Requires-Python: >=3.15\nLicense-Expression: Apache-2.0\n"...)
	for _, f := range legal {
		metadata = fmt.Appendf(metadata, "License-File: %s\n", f.name)
	}
	metadata = fmt.Appendf(metadata, "Description-Content-Type: text/markdown\n\n%s", p.readme())
	tags := fmt.Appendf(nil, "Wheel-Version: 1.0\nGenerator: fitz-release\nRoot-Is-Purelib: %t\n", platforms == anyPlatform)
	for platform := range strings.SplitSeq(platforms, ".") {
		tags = fmt.Appendf(tags, "Tag: py3-none-%s\n", platform)
	}
	info := append(below("licenses", legal),
		file{"METADATA", modeFile, metadata},
		file{"WHEEL", modeFile, tags},
		file{"entry_points.txt", modeFile, []byte("[console_scripts]\n" + wheelProject + " = " + wheelModule + ".__main__:main\n")},
	)
	files := slices.Concat(below(wheelModule, module), below(wheelScripts, carried), below(wheelInfo, info))
	content, err := packed(wheelName(platforms), append(files, wheelRecord(files)), p.source.made)
	return file{wheelName(platforms), modeFile, content}, err
}

// wheelRecord returns the list of a wheel's files, with their digests and sizes.
func wheelRecord(files []file) file {
	const name = wheelInfo + "/RECORD"
	var record bytes.Buffer
	for _, f := range ordered(files) {
		digest := sha256.Sum256(f.content)
		fmt.Fprintf(&record, "%s,sha256=%s,%d\n", f.name, base64.RawURLEncoding.EncodeToString(digest[:]), len(f.content))
	}
	record.WriteString(name + ",,\n")
	return file{name, modeFile, record.Bytes()}
}
