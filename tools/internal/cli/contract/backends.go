package contract

import (
	"github.com/fitzwire/fitz/codegen/contract"
	"github.com/fitzwire/fitz/codegen/contract/dotnet"
	"github.com/fitzwire/fitz/codegen/contract/golang"
	"github.com/fitzwire/fitz/codegen/contract/python"
	"github.com/fitzwire/fitz/codegen/contract/rust"
	"github.com/fitzwire/fitz/codegen/contract/typescript"
	"github.com/fitzwire/fitz/codegen/findings"
)

// backend generates a contract's code in one language.
type backend struct {
	generate   func(*contract.Contract) (contract.File, error)
	checkNames func(*contract.Contract) findings.List
}

// backends has the backends by the value of --language.
var backends = map[string]backend{
	"go":         {golang.Generate, golang.CheckNames},
	"rust":       {rust.Generate, rust.CheckNames},
	"dotnet":     {dotnet.Generate, dotnet.CheckNames},
	"python":     {python.Generate, python.CheckNames},
	"typescript": {typescript.Generate, typescript.CheckNames},
}

// checkNames reports the names that collide in any language.
func checkNames(c *contract.Contract) findings.List {
	var found findings.List
	for _, backend := range backends {
		found = append(found, backend.checkNames(c)...)
	}
	return found
}
