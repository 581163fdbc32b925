package web

import (
	"fmt"
	"html/template"
	"math"
	"slices"
	"strings"

	"rsc.io/qr"

	"github.com/tallystick/tallystick/client/describe"
	"github.com/tallystick/tallystick/explorer/query"
	"github.com/tallystick/tallystick/ledger"
)

// Charts are drawn in a view box of this size, which the page stretches to fit. Labels are HTML
// outside the box, so they keep their size.
const (
	chartWidth  = 600.0
	chartHeight = 120.0
	chartMargin = 4.0
	maxBar      = 48.0 // the widest bar, for charts with few values
)

// chartGrid draws grid lines at the highest value and at half of it.
const chartGrid = `<path class="grid" d="M0 4H600M0 62H600"/>`

// Chart is an SVG chart with its labels.
type Chart struct {
	SVG              template.HTML
	Title            string
	Top, Left, Right string // the highest value, and the first and last times
	Bottom           string // the lowest value, if the axis does not start at 0
	Now              string // the newest value
	Summary          string // a text alternative for screen readers
	Times            bool   // Left and Right are Unix seconds
}

// Empty reports whether there is nothing to draw.
func (c *Chart) Empty() bool { return c == nil || c.SVG == "" }

// The value type is one point of a chart.
type value struct {
	y     float64
	label string // the tooltip
}

// svg wraps `body` in an svg element. `body` must contain only generated numbers and escaped text.
func svg(class string, width, height float64, body string) template.HTML {
	return template.HTML(fmt.Sprintf(`<svg class="%s" viewBox="0 0 %s %s" preserveAspectRatio="none" aria-hidden="true" focusable="false">%s</svg>`,
		class, unit(width), unit(height), body))
}

// The `unit` function formats an SVG coordinate.
func unit(v float64) string {
	return strings.TrimSuffix(strings.TrimRight(fmt.Sprintf("%.2f", v), "0"), ".")
}

// The `highest` function returns the greatest value, or 1 if that value is zero or not finite.
func highest(values []value) float64 {
	top := 0.0
	for _, v := range values {
		top = max(top, v.y)
	}
	if top == 0 || math.IsNaN(top) || math.IsInf(top, 0) {
		return 1
	}
	return top
}

// floorOf returns the bottom of the axis, which is normally 0. If the variation would be too small to see on
// that scale, the axis starts slightly below the lowest value.
func floorOf(values []value) float64 {
	top, lowest := highest(values), values[0].y
	for _, v := range values {
		lowest = min(lowest, v.y)
	}
	if spread := top - lowest; lowest > top/2 && spread > 0 {
		return lowest - spread/4
	}
	return 0
}

// The `bars` function draws a bar for each value.
func bars(values []value) template.HTML {
	if len(values) == 0 {
		return ""
	}
	var b strings.Builder
	top, step := highest(values), chartWidth/float64(len(values))
	wide := min(step-min(2, step/4), maxBar)
	for i, v := range values {
		height := (chartHeight - chartMargin) * v.y / top
		if v.y > 0 {
			height = max(height, 1.5)
		}
		fmt.Fprintf(&b,
			`<g><title>%s</title><rect class="hit" x="%s" y="0" width="%s" height="%s"/><rect class="bar" x="%s" y="%s" width="%s" height="%s"/></g>`,
			template.HTMLEscapeString(v.label), unit(float64(i)*step), unit(step), unit(chartHeight),
			unit(float64(i)*step+(step-wide)/2), unit(chartHeight-height), unit(wide), unit(height))
	}
	return svg("chart", chartWidth, chartHeight, chartGrid+b.String())
}

// The `line` function draws an area chart. If `steps` is true, each value stays constant until the next, like a
// balance.
func line(values []value, steps bool) template.HTML {
	if len(values) < 2 {
		return ""
	}
	top := highest(values)
	floor := 0.0
	step := chartWidth / float64(len(values)-1)
	if steps {
		floor = floorOf(values)
	}
	at := func(i int) (x, y string) {
		return unit(float64(i) * step), unit(chartHeight - (chartHeight-chartMargin)*(values[i].y-floor)/(top-floor))
	}
	var path, marks strings.Builder
	for i, v := range values {
		x, y := at(i)
		switch {
		case i == 0:
			path.WriteString("M" + x + " " + y)
		case steps:
			path.WriteString("H" + x + "V" + y)
		default:
			path.WriteString("L" + x + " " + y)
		}
		fmt.Fprintf(&marks, `<rect class="hit" x="%s" y="0" width="%s" height="%s"><title>%s</title></rect>`,
			unit(max(0, float64(i)*step-step/2)), unit(step), unit(chartHeight), template.HTMLEscapeString(v.label))
	}
	area := path.String() + "V" + unit(chartHeight) + "H0Z"
	return svg("chart", chartWidth, chartHeight, chartGrid+`<path class="area" d="`+area+`"/><path class="line" d="`+path.String()+`"/>`+marks.String())
}

// amountChart draws an amount over time. It also returns the first, lowest and highest amounts,
// formatted.
func amountChart(title string, points []query.SupplyPoint, asset query.AssetRef) (c *Chart, first, lowest, highest string) {
	c = &Chart{Title: title}
	if len(points) < 2 {
		return c, "", "", ""
	}
	write := func(a ledger.Amount) string { return describe.Decimal(a, asset.Decimals) }
	var values []value
	bySupply := func(a, b query.SupplyPoint) int { return a.Supply.Cmp(b.Supply) }
	low, high := slices.MinFunc(points, bySupply).Supply, slices.MaxFunc(points, bySupply).Supply
	for _, p := range points {
		values = append(values, value{p.Supply.Uint256().Float64(), describe.UTC(p.Time) + ": " + describe.WithSymbol(write(p.Supply), asset.Symbol)})
	}
	last := points[len(points)-1]
	c.SVG = line(values, true)
	c.Times = true
	c.Top = write(high)
	c.Now = describe.WithSymbol(write(last.Supply), asset.Symbol)
	if floorOf(values) > 0 {
		c.Bottom = write(low)
	}
	c.Left, c.Right = fmt.Sprint(points[0].Time), fmt.Sprint(last.Time)
	return c, write(points[0].Supply), write(low), write(high)
}

// heatColumns is the number of blocks per row of the heat map.
const heatColumns = 50

// voteNames describes the letters of query.HeatMap.
var voteNames = map[byte]string{'s': "signed", 'm': "missed", 'n': "voted nil", 'p': "proposed and signed", '-': "not a validator"}

// The `heat` function draws a heat map with one square per block, oldest first. Adjacent squares of the same
// kind share a rectangle, to keep the SVG small.
func heat(from uint64, votes string) template.HTML {
	if votes == "" {
		return ""
	}
	rows := (len(votes) + heatColumns - 1) / heatColumns
	var b strings.Builder
	for i := 0; i < len(votes); {
		end := i + 1
		for end < len(votes) && votes[end] == votes[i] && end%heatColumns != 0 {
			end++
		}
		class, known := votes[i], voteNames[votes[i]] != ""
		if !known || class == '-' {
			class = 'x'
		}
		label := fmt.Sprintf("%d: %s", from+uint64(i), voteNames[votes[i]])
		if end-i > 1 {
			label = fmt.Sprintf("%d–%d: %s", from+uint64(i), from+uint64(end-1), voteNames[votes[i]])
		}
		fmt.Fprintf(&b, `<rect class="vote-%c" x="%d" y="%d" width="%d" height="9"><title>%s</title></rect>`,
			class, i%heatColumns*10, i/heatColumns*10, (end-i)*10-1, label)
		i = end
	}
	return template.HTML(fmt.Sprintf(
		`<svg class="heat" viewBox="0 0 %d %d" aria-hidden="true" focusable="false">%s<path class="heat-grid" d="%s"/></svg>`,
		heatColumns*10, rows*10, b.String(), heatGrid(rows)))
}

// heatGrid draws the lines that divide shared rectangles into one square per block.
func heatGrid(rows int) string {
	var path strings.Builder
	for column := 1; column < heatColumns; column++ {
		fmt.Fprintf(&path, "M%d.5 0v%d", column*10-1, rows*10)
	}
	return path.String()
}

// qrCode draws text as a QR code with an accessible label.
func qrCode(text, label string, level qr.Level) template.HTML {
	code, err := qr.Encode(text, level)
	if err != nil {
		return "" // the text is too long for a QR code
	}
	const quiet = 4 // the quiet zone that the standard requires, in modules
	var path strings.Builder
	for y := range code.Size { // each run of dark modules is a line, and relative moves keep the path short
		fmt.Fprintf(&path, "M%d %d.5", quiet, y+quiet)
		pen := 0
		for x := 0; x < code.Size; x++ {
			from := x
			for x < code.Size && code.Black(x, y) {
				x++
			}
			if x > from {
				fmt.Fprintf(&path, "m%d 0h%d", from-pen, x-from)
				pen = x
			}
		}
	}
	size := code.Size + 2*quiet
	return template.HTML(fmt.Sprintf(
		`<svg class="qr" viewBox="0 0 %d %d" role="img" aria-label="%s" shape-rendering="crispEdges">`+
			`<rect class="qr-paper" width="%d" height="%d"/><path class="qr-ink" d="%s"/></svg>`,
		size, size, template.HTMLEscapeString(label), size, size, path.String()))
}
