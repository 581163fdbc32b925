package main

import (
	"fmt"
	"io"
	"slices"
	"strconv"
)

// figure is one measured value of a run.
type figure struct {
	name  string // includes the unit
	value float64
}

func (f figure) String() string { return f.name + ": " + number(f.value) + ";" }

// row summarises one figure over all runs of a workload.
type row struct {
	workload, figure string
	old, new         []float64 // one value per run, in order; old is empty without an old build
}

// summarise returns one row per figure. Every run of a workload has the same figures.
func summarise(workload string, old, new [][]figure) (rows []row) {
	for i, f := range new[0] {
		r := row{workload: workload, figure: f.name}
		for _, figures := range old {
			r.old = append(r.old, figures[i].value)
		}
		for _, figures := range new {
			r.new = append(r.new, figures[i].value)
		}
		rows = append(rows, r)
	}
	return rows
}

// printTable prints the medians in Markdown. The range of the ratios shows how noisy the machine was. Without an old
// build, the range is that of the new build's values.
func printTable(out io.Writer, rows []row) {
	if len(rows) == 0 {
		return
	}
	fmt.Fprintln(out, "| Workload | Figure | Old | New | New/old (range) |\n| --- | --- | --- | --- | --- |")
	for _, r := range rows {
		old, ratio := "", fmt.Sprintf("(%s–%s)", number(slices.Min(r.new)), number(slices.Max(r.new)))
		if len(r.old) > 0 {
			ratios := make([]float64, len(r.old))
			for i := range ratios {
				ratios[i] = r.new[i] / r.old[i]
			}
			old, ratio = number(median(r.old)), fmt.Sprintf("%.2f (%.2f–%.2f)", median(ratios), slices.Min(ratios), slices.Max(ratios))
		}
		fmt.Fprintf(out, "| %s | %s | %s | %s | %s |\n", r.workload, r.figure, old, number(median(r.new)), ratio)
	}
}

func median(values []float64) float64 {
	sorted := slices.Sorted(slices.Values(values))
	return (sorted[len(sorted)/2] + sorted[(len(sorted)-1)/2]) / 2
}

// number formats a value with at least three significant digits, and no exponent.
func number(v float64) string {
	decimals := 0
	for limit := 100.0; v < limit && decimals < 2; limit /= 10 {
		decimals++
	}
	return strconv.FormatFloat(v, 'f', decimals, 64)
}
