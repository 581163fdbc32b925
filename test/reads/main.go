// Command reads serves one generated chain with two builds of tally. It checks that the new build repeats every
// successful answer of the old one, and then prints the CPU time of each kind of read. scripts/reads runs it.
//
// The builds alternate, because the speed of a shared machine drifts. The command needs Linux.
package main

import (
	"context"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"syscall"
)

type options struct {
	old, new             string // the binaries
	blocks, rounds, port int
	only                 string
	seed                 uint64
}

func main() {
	var o options
	flag.StringVar(&o.old, "old", "", "the `binary` to compare with, of release 0.6.0 or later")
	flag.StringVar(&o.new, "new", "", "the `binary` to measure")
	flag.IntVar(&o.blocks, "blocks", 40, "the `number` of blocks with 1,000 transfers, at most 90")
	flag.IntVar(&o.rounds, "rounds", 4, "the `number` of measurements of each read; 0 only compares the answers")
	flag.IntVar(&o.port, "base-port", 18545, "the first `port` of six")
	flag.Uint64Var(&o.seed, "seed", 1, "the `number` from which the chain is generated")
	flag.StringVar(&o.only, "only", "", "measure only the reads whose names contain this `text`, and compare no answers")
	flag.Parse()
	if o.old == "" || o.new == "" || o.blocks < 1 || o.blocks > 90 || flag.NArg() > 0 {
		flag.Usage()
		os.Exit(2)
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if err := run(ctx, o); err != nil {
		fmt.Fprintln(os.Stderr, "reads:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context, o options) error {
	dir, err := os.MkdirTemp("", "tally-reads-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	before := &node{binary: o.old, home: filepath.Join(dir, "node0"), port: o.port}
	after := &node{binary: o.new, home: filepath.Join(dir, "copy"), port: o.port + 3}
	fmt.Fprintln(os.Stderr, "reads: generating the chain")
	c, err := createChain(ctx, before, o)
	if err != nil {
		return err
	}
	if out, err := exec.CommandContext(ctx, "cp", "-a", before.home, after.home).CombinedOutput(); err != nil {
		return fmt.Errorf("copy the chain: %w: %s", err, out)
	}
	nodes := [2]*node{before, after}
	for _, n := range nodes {
		defer n.stop()
		if err := n.start(ctx, c.top()); err != nil {
			return err
		}
	}
	if o.only == "" {
		err = compareAnswers(ctx, nodes, c)
	}
	if err != nil || o.rounds < 1 {
		return err
	}
	return measure(ctx, nodes, c, o)
}
