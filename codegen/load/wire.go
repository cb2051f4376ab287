package load

import (
	"fmt"
	"io/fs"
	"path"
	"slices"

	"github.com/fitzwire/fitz/codegen/findings"
	"github.com/fitzwire/fitz/codegen/model"
)

// wireKinds are the files that, together with the domains, decide the bytes on the wire.
var wireKinds = []string{"wire", "bounds", "errors", "routes"}

// Wire reads only the files of a specification that describe the wire, and applies no schema. A released specification
// therefore stays readable after the schemas have changed. A file that is missing or is not plain YAML is an error.
func Wire(fsys fs.FS, indexPath string) (*model.Spec, error) {
	l := &loader{fsys: fsys, dir: path.Dir(indexPath), files: map[string]*source{}}
	var failure error
	open := func(file, kind string) *source {
		var list findings.List
		src, err := read(fsys, file, kind, model.Pos{File: indexPath}, &list)
		if err == nil && len(list) > 0 {
			err = fmt.Errorf("%s:%d: %s", list[0].Pos.File, max(list[0].Pos.Line, 1), list[0].Problem)
		}
		if failure == nil {
			failure = err
		}
		return src
	}
	l.index = open(path.Clean(indexPath), "index")
	if failure != nil {
		return nil, failure
	}
	files := node{l.index, l.index.root}.get("files")
	for _, kind := range kinds {
		l.files[kind] = &source{path: l.index.path, kind: kind}
		if !slices.Contains(wireKinds, kind) {
			continue
		}
		if files.get(kind).str() == "" {
			return nil, fmt.Errorf("%s: the index names no %s file", indexPath, kind)
		}
		l.files[kind] = open(path.Join(l.dir, files.get(kind).str()), kind)
	}
	for _, item := range files.get("domains").items() {
		l.domains = append(l.domains, open(path.Join(l.dir, item.str()), "domain"))
	}
	if failure != nil {
		return nil, failure
	}
	if len(l.domains) == 0 {
		return nil, fmt.Errorf("%s: the index names no domains", indexPath)
	}
	return l.build(), nil
}
