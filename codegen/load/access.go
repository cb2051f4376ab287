package load

import "github.com/fitzwire/fitz/codegen/model"

func access(v node) *model.Access {
	return &model.Access{
		Pos: v.pos(), Level: v.get("level").str(), On: v.get("on").str(), As: v.get("as").str(),
		Unless: v.get("unless").str(), Also: list(v.get("also"), need), Calls: v.get("calls").strings(),
	}
}

func need(v node) *model.Need {
	return &model.Need{
		Pos: v.pos(), Level: v.get("level").str(), Scheme: v.get("scheme").str(), Of: v.get("of").str(),
		Optional: v.get("optional").boolean(), With: v.get("with").str(), Unless: v.get("unless").str(),
	}
}

// audit reads an operation's key audit. The value none has no keys, and so no event.
func audit(v node) *model.Audit {
	return &model.Audit{
		Pos: v.pos(), Event: v.get("event").str(), Route: v.get("route").str(), When: v.get("when").str(),
		Shows: rows(v.get("shows"), func(k, v node) *model.Shown {
			return &model.Shown{Pos: v.pos(), Key: k.str(), Field: v.str()}
		}),
		OnlyWithSettings: v.get("only_with_settings").boolean(), Routine: v.get("routine").boolean(),
	}
}
