package main

import (
	"bytes"
	"fmt"
	"html"
	"math"
	"slices"
)

type theme struct {
	name, paper, ink, faint, grid string
	colors                        [3]string
}

var themes = []theme{
	{"light", "#ffffff", "#1f2328", "#59636e", "#d8dee4", [3]string{"#0969da", "#bc4c00", "#1b7c83"}},
	{"dark", "#0d1117", "#e6edf3", "#9198a1", "#30363d", [3]string{"#4493f8", "#f0883e", "#56d4c0"}},
}

const (
	plotWidth  = 860
	plotMargin = 16
)

type canvas struct {
	bytes.Buffer
	theme
}

func newCanvas(t theme, height float64, title, subtitle string, trial bool) *canvas {
	c := &canvas{theme: t}
	fmt.Fprintf(c, `<svg xmlns="http://www.w3.org/2000/svg" width="%d" height="%g" viewBox="0 0 %[1]d %[2]g" role="img" font-family="Helvetica, Arial, sans-serif" font-size="13">`+"\n", plotWidth, height)
	fmt.Fprintf(c, "<title>%s</title>\n", html.EscapeString(title))
	c.rect(0, 0, plotWidth, height, t.paper)
	c.heading(plotMargin, 28, 16, title)
	c.text(plotMargin, 48, "start", t.faint, subtitle)
	if trial {
		c.text(plotWidth-plotMargin, 28, "end", t.colors[1], "Trial run: these figures are no evidence")
	}
	return c
}

func (c *canvas) end() []byte { return append(c.Bytes(), "</svg>\n"...) }

func (c *canvas) heading(x, y float64, size int, text string) {
	fmt.Fprintf(c, `<text x="%.1f" y="%.1f" font-size="%d" font-weight="bold" fill="%s">%s</text>`+"\n", x, y, size, c.ink, html.EscapeString(text))
}

func (c *canvas) text(x, y float64, anchor, color, text string) {
	fmt.Fprintf(c, `<text x="%.1f" y="%.1f" text-anchor="%s" fill="%s">%s</text>`+"\n", x, y, anchor, color, html.EscapeString(text))
}

func (c *canvas) rect(x, y, width, height float64, color string) {
	fmt.Fprintf(c, `<rect x="%.1f" y="%.1f" width="%.1f" height="%.1f" fill="%s"/>`+"\n", x, y, width, height, color)
}

func (c *canvas) line(x1, y1, x2, y2, width float64, color string) {
	fmt.Fprintf(c, `<path d="M%.1f %.1fL%.1f %.1f" stroke-width="%g" stroke="%s"/>`+"\n", x1, y1, x2, y2, width, color)
}

// marker has a shape for each series, so that colour is not all that tells them apart.
func (c *canvas) marker(x, y float64, series int) {
	shape := [...]string{"m-4 0a4 4 0 1 0 8 0a4 4 0 1 0 -8 0", "m-4 -4h8v8h-8z", "m0 -5l5 9h-10z"}[series]
	fmt.Fprintf(c, `<path d="M%.1f %.1f%s" fill="%s"/>`+"\n", x, y, shape, c.colors[series])
}

// speeds returns how many times as fast as the peer we were: in the worst round, in the median and in the best round.
func (r result) speeds() (worst, middle, best float64) {
	all := r.ratios()
	a, b := r.speed(slices.Min(all)), r.speed(slices.Max(all))
	return min(a, b), r.speed(median(all)), max(a, b)
}

// plotRatios draws the rows of the performance page. It has a logarithmic axis,
// on which half as fast and twice as fast are equally far from level.
func plotRatios(rep *report, t theme) []byte {
	const left, right, top, pitch = 420.0, 796.0, 68.0, 20.0
	rows := slices.DeleteFunc(rep.Measured(), func(r result) bool { return r.Title() == "" })
	low, high := -1.0, 1.0
	for _, r := range rows {
		worst, _, best := r.speeds()
		low, high = min(low, math.Floor(math.Log2(worst))), max(high, math.Ceil(math.Log2(best)))
	}
	x := func(speed float64) float64 { return left + (right-left)*(math.Log2(speed)-low)/(high-low) }
	bottom := top + pitch*float64(len(rows))
	c := newCanvas(t, bottom+34, "Speed of Fitz, as a multiple of its peer's",
		"One core for the server, one for the client. Bars are medians, lines the range of the rounds. To the right Fitz is faster.", rep.AnyTrial())
	for tick := math.Exp2(low); tick <= math.Exp2(high); tick *= 2 {
		c.line(x(tick), top, x(tick), bottom, 1, t.grid)
		label := fmt.Sprint(tick)
		if tick < 1 {
			label = fmt.Sprint("1/", 1/tick)
		}
		c.text(x(tick), bottom+18, "middle", t.faint, label)
	}
	for i, r := range rows {
		y, color := top+pitch*(float64(i)+0.5), t.colors[0]
		worst, middle, best := r.speeds()
		if middle < 1 {
			color = t.colors[1]
		}
		c.text(plotMargin, y+4, "start", t.ink, r.Title())
		c.text(left-14, y+4, "end", t.faint, r.Peer)
		c.rect(min(x(1), x(middle)), y-7, math.Abs(x(middle)-x(1)), 14, color)
		c.line(x(worst), y, x(best), y, 1.5, t.ink)
		c.text(plotWidth-plotMargin, y+4, "end", t.ink, fmt.Sprintf("%.2f×", middle))
	}
	c.line(x(1), top, x(1), bottom, 1, t.faint)
	return c.end()
}
