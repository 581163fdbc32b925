package main

import (
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/tallystick/tallystick/node/control"
)

// progress prints the status of a long operation on standard error. It is not safe for concurrent use.
type progress struct {
	c       *cobra.Command
	now     func() time.Time
	last    string
	printed time.Time // when the last line was printed, or when the operation began
}

func newProgress(c *cobra.Command) *progress {
	return &progress{c: c, now: time.Now, printed: time.Now()}
}

// notify prints a line immediately.
func (p *progress) notify(line string) {
	p.last, p.printed = line, p.now()
	fmt.Fprintln(p.c.ErrOrStderr(), line)
}

// status prints at most one line every two seconds, and repeats an unchanged line every ten seconds.
// A quick command therefore prints nothing. With --json, it prints only to a terminal, because a program parses
// standard error as a JSON error however long the command took.
func (p *progress) status(line string) {
	if asJSON(p.c) && !isTerminal(p.c.ErrOrStderr()) {
		return
	}
	if since := p.now().Sub(p.printed); since >= 10*time.Second || since >= 2*time.Second && line != p.last {
		p.notify(line)
	}
}

func (p *progress) reporter() control.Reporter {
	return control.Reporter{Progress: p.status, Notify: p.notify}
}

// counter returns a function that reports a count as a status, with an estimate of the remaining time. The format
// string takes the count and the total.
func counter[N ~int | ~uint64](p *progress, format string) func(done, total N) {
	var began time.Time
	var first, firstTotal N
	return func(done, total N) {
		if began.IsZero() || done < first || total != firstTotal {
			began = p.now()
			first = done
			firstTotal = total
		}
		line := fmt.Sprintf(format, done, total)
		if first < done && done < total {
			remaining := time.Duration(float64(p.now().Sub(began)) / float64(done-first) * float64(total-done))
			line += fmt.Sprintf("; about %s remaining", remaining.Round(time.Second))
		}
		p.status(line + ".")
	}
}
