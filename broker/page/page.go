// Package page holds the files of the live page. The script is built from the folder src and the TypeScript SDK by ./task gen, and is
// committed, so that building the broker needs Go only.
package page

import _ "embed"

// The files, which must not be changed.
var (
	//go:embed static/index.html
	Document []byte
	//go:embed static/page.js
	Script []byte
	//go:embed static/page.css
	Style []byte
	//go:embed static/icon.svg
	Icon []byte
)
