package main

import (
	"math"
	"slices"
)

// plotCurves draws a panel for each curve of times or bytes. Counts can be zero, which has no logarithm.
func plotCurves(rep *report, t theme) []byte {
	const top, pitch = 84, 230
	curves := slices.DeleteFunc(slices.Clone(rep.Curves), func(c *curve) bool { return !c.Timed && !c.Bytes })
	c := newCanvas(t, float64(top+pitch*((len(curves)+1)/2)-20), "Cost of one item or request, over the number of items",
		"Both axes are logarithmic. A level line is a total that grows no faster than the data.", rep.AnyTrial())
	for i, curve := range curves {
		c.panel(float64(plotMargin+i%2*plotWidth/2), float64(top+i/2*pitch), curve)
	}
	return c.end()
}

// magnitude is the position of a value on a logarithmic axis that starts at 1.
func magnitude(v float64) float64 { return math.Log10(max(v, 1)) }

func (c *canvas) panel(left, top float64, curve *curve) {
	const axis, width, height, legendPitch = 56, 320, 130, 130
	low, high, bottom := math.Inf(1), 0.0, top+40+height
	for _, s := range curve.Series {
		low, high = min(low, math.Floor(magnitude(slices.Min(s.Values)))), max(high, math.Ceil(magnitude(slices.Max(s.Values))))
	}
	high = max(high, low+1)
	size := func(i int) float64 { return magnitude(float64(curve.Sizes[i]) / float64(curve.Sizes[0])) }
	x := func(i int) float64 { return left + axis + width*size(i)/max(1, size(len(curve.Sizes)-1)) }
	y := func(v float64) float64 { return bottom - height*(magnitude(v)-low)/(high-low) }
	c.heading(left, top, 13, curve.Title)
	for power := low; power <= high; power++ {
		tick := math.Pow(10, power)
		c.line(x(0), y(tick), x(0)+width, y(tick), 1, c.grid)
		c.text(x(0)-10, y(tick)+4, "end", c.faint, curve.Format(tick))
	}
	for i, n := range curve.Sizes {
		c.text(x(i), bottom+20, "middle", c.faint, count(float64(n)))
	}
	for k, s := range curve.Series {
		c.marker(left+5+float64(legendPitch*k), top+16, k)
		c.text(left+15+float64(legendPitch*k), top+20, "start", c.faint, s.Name)
		for i, v := range s.Values {
			if i > 0 {
				c.line(x(i-1), y(s.Values[i-1]), x(i), y(v), 2, c.colors[k])
			}
			c.marker(x(i), y(v), k)
		}
	}
}
