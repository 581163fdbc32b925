// Command compare measures two builds of tally under the same workloads, and prints their figures and ratios.
// scripts/compare builds the binaries and runs it.
//
// The speed of a shared machine drifts, so the builds alternate, and each ratio is the median of the ratios of
// adjacent runs. This process generates the load for both builds, and signs it before the measurement starts.
// Every run starts a new devnet on loopback, unless the workload prepares one devnet per build for all its runs. The
// command needs Linux, because it reads the nodes' resource usage from /proc.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"regexp"
	"slices"
	"sync"
	"syscall"
)

type options struct {
	old, new string // the binaries
	only     *regexp.Regexp
	pairs    int
	scale    float64
	port     int
	profiles string

	checkOnly bool
}

func main() {
	o, err := parseFlags(os.Args[1:])
	if err != nil {
		if !errors.Is(err, flag.ErrHelp) {
			fmt.Fprintln(os.Stderr, "compare:", err)
		}
		os.Exit(2)
	}
	if o.checkOnly {
		return
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	rows, err := compare(ctx, o)
	printTable(os.Stdout, rows) // an error does not discard the workloads that finished
	if err != nil {
		fmt.Fprintln(os.Stderr, "compare:", err)
		os.Exit(1)
	}
}

func parseFlags(args []string) (o options, err error) {
	flags := flag.NewFlagSet("compare", flag.ContinueOnError)
	flags.StringVar(&o.old, "old", "", "the `binary` to compare with; if omitted, only the new one is measured")
	flags.StringVar(&o.new, "new", "", "the `binary` to measure")
	only := flags.String("only", "", "run the workloads whose names match this `pattern`; by default, all except the long ones")
	flags.IntVar(&o.pairs, "pairs", 3, "the `number` of runs of each build in each workload")
	flags.Float64Var(&o.scale, "scale", 1, "the `factor` by which to lengthen each run")
	flags.IntVar(&o.port, "base-port", 18545, "the devnets' base `port`")
	flags.StringVar(&o.profiles, "profiles", "", "write CPU profiles of the new build to this `directory`")
	flags.BoolVar(&o.checkOnly, "check-flags", false, "exit after validating the flags")
	if err := flags.Parse(args); err != nil {
		return o, err
	}
	switch {
	case flags.NArg() > 0:
		return o, fmt.Errorf("unexpected argument %q", flags.Arg(0))
	case o.new == "":
		return o, errors.New("--new is required")
	case o.pairs < 1 || !(o.scale > 0):
		return o, errors.New("--pairs and --scale must be above 0")
	}
	if o.profiles != "" {
		err = os.MkdirAll(o.profiles, 0o755)
	}
	if err != nil || *only == "" {
		return o, err
	}
	if o.only, err = regexp.Compile(*only); err != nil {
		return o, fmt.Errorf("--only: %w", err)
	}
	if !slices.ContainsFunc(workloads, o.selects) {
		return o, fmt.Errorf("--only %s matches no workload; see scripts/compare --help", *only)
	}
	return o, nil
}

func (o options) selects(w workload) bool {
	if o.only == nil {
		return !w.long
	}
	return o.only.MatchString(w.name)
}

// compare runs the selected workloads and returns the rows of the table.
func compare(ctx context.Context, o options) (rows []row, err error) {
	for _, w := range workloads {
		if !o.selects(w) {
			continue
		}
		results, err := alternate(ctx, o, w)
		if err != nil {
			return rows, fmt.Errorf("workload %s: %w", w.name, err)
		}
		rows = append(rows, summarise(w.title+" ("+w.name+")", results["old"], results["new"])...)
	}
	return rows, nil
}

// secondNetworkPorts is the distance between the base ports of two networks that run at the same time.
const secondNetworkPorts = 20

// alternate runs a workload with each build in turn, and returns the figures of all turns by build.
func alternate(ctx context.Context, o options, w workload) (results map[string][][]figure, err error) {
	var runs []*run
	if o.old != "" {
		runs = append(runs, &run{options: o, workload: w, build: "old", binary: o.old})
		runs[0].profiles = ""
	}
	runs = append(runs, &run{options: o, workload: w, build: "new", binary: o.new})
	if w.prepare != nil {
		var opening sync.WaitGroup
		failures := make([]error, len(runs))
		for i, r := range runs {
			r.port += i * secondNetworkPorts
			defer func() { err = errors.Join(err, r.close()) }()
			opening.Go(func() {
				if failures[i] = r.open(ctx); failures[i] != nil {
					r.log("failed:", failures[i]) // the other network may need minutes more
				}
			})
		}
		opening.Wait()
		if err := errors.Join(failures...); err != nil {
			return nil, err
		}
	}
	results = map[string][][]figure{}
	for range o.pairs {
		for _, r := range runs {
			figures, err := r.turn(ctx)
			if err != nil {
				return nil, fmt.Errorf("%s build: %w", r.build, err)
			}
			r.log(figures)
			results[r.build] = append(results[r.build], figures)
		}
		slices.Reverse(runs)
	}
	return results, nil
}
