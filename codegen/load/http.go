package load

import "github.com/fitzwire/fitz/codegen/model"

// httpSection reads a domain's key http.
func httpSection(v node) model.HTTP {
	return model.HTTP{
		Rename:      v.get("rename").keyValues(),
		Cut:         v.get("cut").strings(),
		CutMiddle:   v.get("cut_middle").strings(),
		ClosedEnums: v.get("closed_enums").strings(),
		Endpoints:   rows(v.get("endpoints"), httpEndpoint),
		Withheld: list(v.get("withheld"), func(v node) *model.Withheld {
			return &model.Withheld{Calls: v.get("calls").strings(), Advice: v.get("doc").str()}
		}),
	}
}

func httpEndpoint(k, v node) *model.Endpoint {
	return &model.Endpoint{
		Named:          named(k.str(), k, v),
		Operation:      v.get("operation").str(),
		Custom:         v.get("custom").boolean(),
		Streams:        v.get("streams").str(),
		IdempotencyKey: v.get("idempotency_key").str(),
		Request:        httpMapping(v.get("request")),
		Reply:          httpMapping(v.get("reply")),
	}
}

func httpMapping(v node) model.Mapping {
	return model.Mapping{
		Hide: v.get("hide").strings(), Inline: v.get("inline").strings(),
		Optional: v.get("optional").strings(), Require: v.get("require").strings(),
		Rename: v.get("rename").keyValues(), Negate: v.get("negate").keyValues(),
		Defaults: v.get("defaults").keyValues(), Fixed: v.get("fixed").keyValues(),
		Describe: v.get("describe").keyValues(), Receipt: v.get("receipt").boolean(),
		Add: rows(v.get("add"), func(k, v node) *model.AddedMember {
			return &model.AddedMember{
				Named: named(k.str(), k, v), Type: v.get("type").str(), Bound: v.get("bound").str(),
				Required: v.get("required").boolean(),
			}
		}),
	}
}
