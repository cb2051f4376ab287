package typescript

import "github.com/fitzwire/fitz/codegen/source"

// Package is how the SDK is put together.
var Package = source.Package{
	Language: "typescript",
	GenDir:   "typescript/src/gen",
	Copied: []string{
		"LICENSE", "NOTICE", "examples", "package.json", "scripts", "src",
		"tsconfig.cjs.json", "tsconfig.esm.json", "tsconfig.json",
	},
	Manifest: "package.json",
	Comment:  "//",
	Source:   ".ts",
}
