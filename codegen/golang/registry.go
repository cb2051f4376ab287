package golang

import (
	"github.com/dave/jennifer/jen"

	"github.com/fitzwire/fitz/codegen/descriptor"
	"github.com/fitzwire/fitz/codegen/model"
	"github.com/fitzwire/fitz/codegen/output"
)

const (
	registryPath = generatedPath + "registry"
	domainPath   = modulePath + "/broker/domain"
)

// Exported returns the Go name of a name of the specification, for code that uses generated packages.
func Exported(spec *model.Spec, name string) string { return newNamer(spec).exported(name) }

// registryFiles makes package registry, through which the broker creates every domain whose file names a handler.
func registryFiles(p *descriptor.Protocol) ([]output.File, error) {
	for _, d := range p.Spec.Domains {
		if d.Handler != "" && len(d.Operations) == 0 {
			return nil, descriptor.Errorf(d.Where("handler"), "the domain %s has a handler and no operation", d.Name)
		}
	}
	g := newPrinter(p, registryPath, "registry.go")
	g.f.ImportName(dispatchPath, "dispatch")
	g.f.ImportName(domainPath, "domain")
	g.f.PackageComment("// Package registry creates the domains whose files name a handler. The broker assembles the others by hand, because they")
	g.f.PackageComment("// depend on each other.")
	g.f.Add(doc("Domains creates them, and enters them in handlers."))
	params := []jen.Code{jen.Id("setup").Qual(domainPath, "Setup"), jen.Id("handlers").Op("*").Qual(dispatchPath, "Handlers")}
	g.f.Func().Id("Domains").Params(params...).Params(jen.Id("all").Index().Qual(domainPath, "Registered")).BlockFunc(func(b *jen.Group) {
		for _, d := range p.Spec.Domains {
			if d.Handler == "" {
				continue
			}
			// The suffixes keep a domain's name apart from the other names in this file.
			pkg, created := modulePath+"/"+d.Handler, g.local(d.Name+"_domain")
			g.f.ImportAlias(pkg, g.local(d.Name+"_package"))
			b.Id(created).Op(":=").Qual(pkg, "New").Call(jen.Id("setup"))
			b.Id("handlers").Dot(g.exported(d.Name)).Op("=").Id(created)
			b.Id("all").Op("=").Append(jen.Id("all"), jen.Id(created))
		}
		b.Return(jen.Id("all"))
	})
	return renderAll(g)
}
