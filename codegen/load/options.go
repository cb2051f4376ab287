package load

import "github.com/fitzwire/fitz/codegen/model"

// options reads the options of the SDKs' hand-written methods.
func (l *loader) options() []*model.OptionsType {
	return rows(l.file("options").get("types"), func(k, v node) *model.OptionsType {
		return &model.OptionsType{
			Named:       named(k.str(), k, v),
			Notes:       v.get("notes").keyValues(),
			Command:     v.get("command").str(),
			Cancellable: v.get("cancellable").boolean(),
			Options:     rows(v.get("options"), option),
			Takes: rows(v.get("takes"), func(k, v node) *model.TakenOptions {
				return &model.TakenOptions{Named: named(k.str(), k, v), Options: v.strings()}
			}),
		}
	})
}

func option(k, v node) *model.Option {
	return &model.Option{
		Named:    named(k.str(), k, v),
		Type:     v.get("type").str(),
		Of:       v.get("of").str(),
		Values:   v.get("values").strings(),
		Min:      v.get("min").str(),
		Max:      v.get("max").str(),
		Default:  v.get("default").str(),
		Unset:    v.get("unset").str(),
		Nullable: v.get("nullable").boolean(),
		SDKs:     v.get("sdks").strings(),
		Notes:    v.get("notes").keyValues(),
	}
}
