package main

import (
	"archive/zip"
	"bytes"
	"slices"
	"strings"
	"testing"
)

// wantError fails unless err contains want. An empty want stands for no error.
func wantError(t *testing.T, err error, want string) {
	t.Helper()
	if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
		t.Errorf("got %v, want %q", err, want)
	}
}

func pack(t testing.TB, name string, files ...file) file {
	t.Helper()
	content, err := packed(strings.NewReplacer(".nupkg", ".zip", ".crate", ".tgz").Replace(name), files, someDay)
	must(t, err)
	return file{name, modeFile, content}
}

func text(name, content string) file { return file{name, modeFile, []byte(content)} }

const pythonMetadata = "Metadata-Version: 2.4\nName: fitzwire\nVersion: " + version + "\nProject-URL: Source, https://a.example\n"

// smallWheel returns a wheel of the Python SDK with this metadata. change may alter its files after they are recorded.
func smallWheel(t testing.TB, platform, metadata string, change func([]file) []file) file {
	const info = "fitzwire-" + version + ".dist-info/"
	files := []file{text(info+"METADATA", metadata), text(info+"WHEEL", "Wheel-Version: 1.0\n"), text("a.py", "a")}
	record := strings.ReplaceAll(string(wheelRecord(files).content), wheelInfo+"/", info)
	return pack(t, "fitzwire-"+version+"-py3-none-"+platform+".whl", change(append(files, text(info+"RECORD", record)))...)
}

// smallNupkg returns a package with a valid manifest, after these replacements.
func smallNupkg(t testing.TB, id string, oldnew ...string) file {
	nuspec := `<package xmlns="http://schemas.microsoft.com/packaging/2013/05/nuspec.xsd"><metadata><id>` + id + "</id><version>" + version +
		"</version><authors>a</authors><description>b</description><readme>README.md</readme></metadata></package>"
	return pack(t, id+"."+version+".nupkg", text(id+".nuspec", strings.NewReplacer(oldnew...).Replace(nuspec)), text("README.md", "c"))
}

func TestEveryWheelOfTheBrokerPassesTheRulesOfPyPI(t *testing.T) {
	contents := brokerPackages(t, source{made: someDay}, targets, standIns)
	wheels, _ := brokerFiles(targets)
	for _, name := range wheels {
		_, err := checkPythonPackage(file{name, modeFile, contents[name]})
		wantError(t, err, "")
		archive, err := zip.NewReader(bytes.NewReader(contents[name]), int64(len(contents[name])))
		must(t, err)
		for _, entry := range archive.File {
			if entry.Flags&8 != 0 || entry.Method != zip.Deflate || !entry.Modified.Equal(someDay) {
				t.Errorf("%s: %s has the flags %#x, the method %d and the time %s", name, entry.Name, entry.Flags, entry.Method, entry.Modified)
			}
		}
	}
}

func TestZipLayoutsThatPyPIRejects(t *testing.T) {
	a, b := text("first", "a"), text("second", "b")
	valid := pack(t, ".zip", a, b).content
	var streamed bytes.Buffer
	must(t, streamZip(&streamed, []file{a}, someDay))
	raw := func(header zip.FileHeader) []byte {
		var out bytes.Buffer
		archive := zip.NewWriter(&out)
		_, err := archive.CreateRaw(&header)
		must(t, err)
		must(t, archive.Close())
		return out.Bytes()
	}
	otherSize := slices.Clone(valid)
	otherSize[22]++
	for _, c := range []struct {
		content []byte
		want    string
	}{
		{valid, ""},
		{streamed.Bytes(), "has a data descriptor"},
		{pack(t, ".zip", a, a).content, "occurs twice"},
		{slices.Concat(valid, []byte{0}), "data outside its entries"},
		{slices.Concat([]byte{0}, valid), "does not follow the previous entry"},
		{bytes.Replace(valid, []byte("second"), []byte("secund"), 1), "differs from the directory"},
		{otherSize, "differs from the directory"},
		{raw(zip.FileHeader{Name: "a", Method: 12}), "neither stored nor deflated"},
		{raw(zip.FileHeader{Name: "a", Comment: "b"}), "has a comment"},
		{raw(zip.FileHeader{Name: "a\n"}), "control character"},
		{valid[:40], "not a valid zip file"},
	} {
		wantError(t, checkZipLayout(c.content), c.want)
	}
}

func TestPythonPackagesThatPyPIRejects(t *testing.T) {
	const stem = "fitzwire-" + version
	with := func(lines string) file { return smallWheel(t, "any", pythonMetadata+lines, slices.Clone) }
	without := func(at int) file {
		return smallWheel(t, "any", pythonMetadata, func(files []file) []file { return slices.Delete(files, at, at+1) })
	}
	extra := smallWheel(t, "any", pythonMetadata, func(files []file) []file { return append(files, text("b.py", "")) })
	large := pack(t, stem+".tar.gz", text(stem+"/PKG-INFO", pythonMetadata))
	large.content = append(large.content, make([]byte, pypiBytesMax+1-len(large.content))...)
	for _, c := range []struct {
		file
		want string
	}{
		{with("Summary: " + strings.Repeat("é", pypiSummaryMax) + "\n"), ""},
		{with("Summary: " + strings.Repeat("a", pypiSummaryMax+1) + "\n"), "summary has more than 512"},
		{with("License-File: LICENSE\n"), "dist-info/licenses/LICENSE is missing"},
		{with("Requires-Dist: a @ https://a.example/a.whl\n"), "depends on a URL"},
		{smallWheel(t, "any", "Name: Other.Name\nVersion: 1\n", slices.Clone), "starts with other_name-1"},
		{smallWheel(t, "win_amd64.linux_x86_64", pythonMetadata, slices.Clone), "tag linux_x86_64 is unsupported"},
		{smallWheel(t, "macosx_13_1_arm64", pythonMetadata, slices.Clone), "is unsupported"},
		{without(0), "METADATA is missing"},
		{without(1), "WHEEL is missing"},
		{without(2), "RECORD lists a.py"},
		{without(3), "RECORD is missing"},
		{extra, "RECORD lacks the digest and size of b.py"},
		{file{large.name, modeFile, large.content[:pypiBytesMax]}, ""},
		{large, "larger than 100 MiB"},
		{pack(t, stem+".tar.gz", text(stem+"/PKG-INFO", pythonMetadata), text("a", "")), "a is outside the folder"},
	} {
		_, err := checkPythonPackage(c.file)
		wantError(t, err, c.want)
	}
}

func TestCratesThatCratesIORejects(t *testing.T) {
	five := slices.Repeat([]string{strings.Repeat("a", 20)}, 5)
	for want, change := range map[string]func(*file, *crateManifest){
		"":                       func(f *file, _ *crateManifest) { f.content = make([]byte, crateBytesMax) },
		"larger than 10 MiB":     func(f *file, _ *crateManifest) { f.content = make([]byte, crateBytesMax+1) },
		"no description":         func(_ *file, m *crateManifest) { m.Description = "" },
		"no license":             func(_ *file, m *crateManifest) { m.License = "" },
		"more than 5 keywords":   func(_ *file, m *crateManifest) { m.Keywords = slices.Concat(five, five[:1]) },
		"more than 5 categories": func(_ *file, m *crateManifest) { m.Categories = slices.Concat(five, five[:1]) },
		`"a b" does not match`:   func(_ *file, m *crateManifest) { m.Keywords = []string{"a b"} },
		`ab" does not match`:     func(_ *file, m *crateManifest) { m.Keywords = []string{five[0] + "b"} },
		"any version of tokio":   func(_ *file, m *crateManifest) { m.Dependencies = []struct{ Name, Req string }{{"tokio", "*"}} },
	} {
		f, m := file{}, crateManifest{Description: "a", License: "MIT", Keywords: five, Categories: five}
		change(&f, &m)
		wantError(t, checkCrate(f, m), want)
	}
}

func TestPackagesThatNugetRejects(t *testing.T) {
	for want, oldnew := range map[string][]string{
		"":                       {">b<", ">" + strings.Repeat("é", nugetDescriptionMax) + "<"},
		"1 to 4000 characters":   {">b<", ">" + strings.Repeat("b", nugetDescriptionMax+1) + "<"},
		"no authors":             {">a<", "><"},
		"is that of A 0.0.1":     {version, "0.0.1"},
		"README b.md is missing": {"README.md", "b.md"},
		"missing or malformed":   {"</package>", ""},
	} {
		wantError(t, checkNugetPackage(smallNupkg(t, "A", oldnew...)), want)
	}
}
