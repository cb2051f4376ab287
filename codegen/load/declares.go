package load

import "github.com/fitzwire/fitz/codegen/model"

// addDeclared appends the rows that domain files have under "declares" to the tables of the shared files. A row keeps
// its position in the domain file, and the rules treat it like any other.
func (l *loader) addDeclared(spec *model.Spec) {
	for _, src := range l.domains {
		declares := node{src, src.root}.get("declares")
		if !declares.exists() {
			continue
		}
		// The keys are those of the shared files, so one mapping can stand for all of them.
		own := &loader{files: map[string]*source{}}
		for _, kind := range kinds {
			own.files[kind] = &source{path: src.path, kind: kind, root: declares.n}
		}
		var codes model.Spec
		own.errors(&codes)
		spec.CodeRanges = append(spec.CodeRanges, codes.CodeRanges...)
		spec.Errors = append(spec.Errors, codes.Errors...)
		spec.Classes = append(spec.Classes, codes.Classes...)
		spec.Wire.Capabilities = append(spec.Wire.Capabilities, own.wire().Capabilities...)
		spec.Routes.Schemes = append(spec.Routes.Schemes, own.routes().Schemes...)
		spec.Bounds = append(spec.Bounds, own.bounds()...)
		spec.Metrics = append(spec.Metrics, own.metrics()...)
		spec.Clauses = append(spec.Clauses, own.clauses()...)
	}
}

// userRanges reads the numbers that no release takes. It returns nil if the index reserves none.
func userRanges(v node) *model.UserRanges {
	if !v.exists() {
		return nil
	}
	return &model.UserRanges{
		Domains:      numberRange(v.get("domains")),
		Codes:        numberRange(v.get("codes")),
		Capabilities: numberRange(v.get("capabilities")),
	}
}
