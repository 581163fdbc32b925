//go:build long

// Simulator runs one network of whole nodes in virtual time, and prints a report.Report as JSON. The tests in the parent
// directory build and run it.
//
// A run is a series of episodes. Each episode has a period of faults (scenarios.go), after which the network is healed
// and must commit a block (liveness.go). Every signature is checked as it is made (signer.go).
//
// One goroutine, the director, makes all decisions. It acts at regular ticks, once every other goroutine is blocked, so it
// can read the nodes' state and copy their files. It owns every field that names no lock and is not atomic.
//
// The seed fixes the director's random numbers, but not the keys or the order in which goroutines run. A seed therefore
// gives similar runs, not identical ones.
package main

import (
	"flag"
	"os"
	"runtime/pprof"
	"testing"
	"testing/synctest"
)

type options struct {
	dir      string
	seed     uint64
	episodes int
	scenario string
	find     string
}

func main() {
	var o options
	flag.StringVar(&o.dir, "dir", "", "an empty directory for the nodes' homes (required)")
	flag.Uint64Var(&o.seed, "seed", 1, "the seed, which also selects the kind of network")
	flag.IntVar(&o.episodes, "episodes", 50, "the number of episodes")
	flag.StringVar(&o.scenario, "scenario", "", "run only this scenario")
	flag.StringVar(&o.find, "find", "", "continue, if possible, after failures other than these comma-separated kinds")
	trace := flag.Bool("trace", false, "include the trace of the last two episodes even if they pass")
	profile := flag.String("cpuprofile", "", "write a CPU profile to this file")
	testing.Init()
	flag.Parse()
	if o.dir == "" {
		flag.Usage()
		os.Exit(2)
	}
	if *profile != "" {
		check(pprof.StartCPUProfile(must(os.Create(*profile))))
	}
	prepareRuntime()

	// Virtual time is available only to a test. The test never returns, because stopped nodes leave goroutines behind.
	log := newJournal(o.find)
	simulate := func(t *testing.T) { synctest.Test(t, func(*testing.T) { run(o, log) }) }
	go testing.Main(func(_, _ string) (bool, error) { return true, nil }, []testing.InternalTest{{Name: "Simulation", F: simulate}}, nil, nil)
	check(log.printResult(os.Stdout, *trace))
	pprof.StopCPUProfile()
}

// check panics after an error of the simulator or its environment. The journal reports the failures of nodes.
func check(err error) {
	if err != nil {
		panic(err)
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}
