package main

import (
	"slices"
	"strings"
	"testing"
)

func curveOf(g gauge, sizes []int, values ...float64) *curve {
	return &curve{Title: "Things", Bytes: true, Sizes: sizes, Series: []series{{g, values}}}
}

func TestGrowthIsCheckedAgainstATenthOfTheSize(t *testing.T) {
	whole, cut := []int{100, 1000, 10_000}, []int{1000, 10_000, 19_000}
	for name, c := range map[string]struct {
		curve *curve
		want  string
	}{
		"level":                    {curveOf(liveMemory, whole, 900, 100, 125), "1.25"},
		"memory grows":             {curveOf(liveMemory, whole, 900, 100, 130), "1.30, **above 1.25**"},
		"time may grow more":       {curveOf(timeOf("send"), whole, 100, 100, 190), "1.90"},
		"a short last step":        {curveOf(timeOf("send"), cut, 10, 100, 190), "19.00, **above 2**"},
		"a count that stays zero":  {curveOf(liveMemory, whole, 0, 0, 0), "1.00"},
		"a count that leaves zero": {curveOf(liveMemory, whole, 0, 0, 7), "7.00, **above 1.25**"},
		"no size to compare with":  {curveOf(liveMemory, []int{1000, 3000}, 1, 50), "–"},
	} {
		if got := c.curve.Verdict(c.curve.Series[0]); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestCurvesEndAtTenTimesTheLargestSizeOrAtTheLimit(t *testing.T) {
	connections := connectionSizes(defaultLargest)
	for _, c := range [][2][]int{
		{curveSizes(defaultLargest), {10_000, 100_000, 1_000_000, 10_000_000}},
		{curveSizes(smallest), {1000, 10_000}},
		{upTo(connections, openFiles{Limit: 1 << 20, Wanted: 100_000}.Connections()), {100, 1000, 10_000, 100_000}},
		{upTo(connections, openFiles{Limit: 20_000, Wanted: 100_000}.Connections()), {100, 1000, 10_000, 19_000}},
		{upTo(connections, 1000), {100, 1000}},
	} {
		if !slices.Equal(c[0], c[1]) {
			t.Errorf("got %v, want %v", c[0], c[1])
		}
	}
}

func TestPageShowsAMissAndAShortenedCurve(t *testing.T) {
	rep := &report{Curves: []*curve{curveOf(liveMemory, []int{1000, 10_000}, 100, 300)}, Listing: &listing{Took: 1}}
	for limit, shortened := range map[int]bool{20_000: true, 101_000: false} {
		rep.OpenFiles = openFiles{Limit: limit, Wanted: 100_000}
		files, err := rep.files()
		if err != nil {
			t.Fatal(err)
		}
		text := string(files[reportFile])
		for _, want := range []string{
			"| live memory | 100 B | 300 B | 3 MB | 3.00, **above 1.25** |",
			"0 of 1 costs stay within their limit. **Missed:** Things (live memory).",
		} {
			if !strings.Contains(text, want) {
				t.Errorf("the page lacks %q", want)
			}
		}
		if got := strings.Contains(text, "The connection curves end at"); got != shortened {
			t.Errorf("with %d open files, the page calls the curves shortened: %v", limit, got)
		}
	}
}
