package engine

import (
	"path"
	"slices"

	"github.com/fitzwire/fitz/conformance/scenario"
)

// StoresBodies reports whether a scenario is about jobs, KV, streams or the commits that combine
// them.
func StoresBodies(sc *scenario.Scenario) bool {
	return slices.Contains([]string{"queue", "kv", "stream", "commit"}, path.Dir(sc.File))
}

// WhySmall returns why a scenario cannot run with Config.Bodies, or "" if it can.
func WhySmall(sc *scenario.Scenario) string {
	switch {
	case sc.Subject != scenario.Client:
		return "raw peers test the exact frames"
	case sc.SmallBodies != "":
		return sc.SmallBodies
	case !givesBodies(sc.Steps):
		return "no step gives a body"
	}
	return ""
}

// HasSmallSteps reports whether some of the steps run only without Config.Bodies.
func HasSmallSteps(steps []scenario.Step) bool {
	return slices.ContainsFunc(steps, func(s scenario.Step) bool {
		return s.Map("when")["bodies"] == "small" || HasSmallSteps(s.Steps)
	})
}

func givesBodies(steps []scenario.Step) bool {
	return slices.ContainsFunc(steps, func(s scenario.Step) bool {
		_, given := givenBodies[s.Name]
		_, sent := sentBodies[s.Name]
		_, called := sentBodies[textOf(s.Map("args")["method"])]
		return given || sent || called || givesBodies(s.Steps)
	})
}
