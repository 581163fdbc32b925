package main

import (
	"cmp"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/crypto/mnemonic"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/setup/layout"
	"github.com/tallystick/tallystick/tools/bench"
)

// benchFlags are the flags that do not map directly to a field of bench.Config.
type benchFlags struct {
	access         accessFlags
	scheme         string
	mnemonic       string
	index          uint32
	from           string
	registrar      string // an address or key file; may be empty
	registrarIndex uint32
	keys           *keyFlags
}

var benchSchemes = map[string]bench.Scheme{"0": bench.SchemeTypedData, "1": bench.SchemeBodyHash, "eth": bench.SchemeEthereum}

func newBench() *cobra.Command {
	c := &cobra.Command{
		Use:   "bench",
		Short: "Measure a network's throughput and latency",
		Long: "Fund new accounts, send signed transfers between them, wait for every receipt, " +
			"and report throughput and latency. By default, the devnet's first account provides the funds.\n\n" +
			"With --rate, transactions are scheduled at even intervals, regardless of how the network responds. " +
			"With --inflight, a fixed number is kept in flight. " +
			"Latency is measured from a transaction's scheduled time to its receipt. " +
			"The duration excludes funding and signing. Each account sends to one node. The run prints its --seed, so that you can repeat it.\n\n" +
			"With --inflight, the command signs in advance for a node that is as fast as its own host, up to 2,000,000 transactions or 800 MiB.\n\n" +
			"With --json, the only output is one line at the end. Its fields include submitted, committed, refused and transfersPerSecond. " +
			"latencyMs has p50, p90, p99 and max, and excludes transactions that were committed after --grace. " +
			"lost counts transactions whose result is still unknown after retries on every node and a lookup by hash. " +
			"notTaken counts transactions that no node accepted because the rate was too high. " +
			"signedLate counts transactions that were signed during the run, which costs the generator CPU time. " +
			"The last two fields are omitted if they are zero.\n\n" +
			"The exit code is 9 if transactions were lost or not accepted, or if --verify found a difference.",
		Example: "  tally bench --rate 200 --duration 30s\n" +
			"  tally bench --rpc http://127.0.0.1:8545,http://127.0.0.1:8546 --inflight 500 --verify\n" +
			"  tally bench --rate 1000 --scheme 1 --legs 10 --json",
	}
	cfg, f := bench.Config{}, benchFlags{}
	addressFlag(c, &cfg.URLs, "the `URL` of each node to load with transactions, comma-separated; can also be set with $"+rpcVariable)
	c.Flags().Float64Var(&cfg.Rate, "rate", 0, "the `NUMBER` of transactions per second; defaults to 100 unless --inflight is set")
	c.Flags().IntVar(&cfg.Inflight, "inflight", 0, "the `NUMBER` of transactions to keep in flight, instead of a fixed --rate")
	c.Flags().IntVar(&cfg.Legs, "legs", 1, "the `NUMBER` of transfers in each transaction")
	c.Flags().IntVar(&cfg.Accounts, "accounts", 200, "the `NUMBER` of accounts that pay each other")
	durationVar(c, &cfg.Duration, "duration", 10*time.Second, "how long to send")
	durationVar(c, &cfg.Grace, "grace", 30*time.Second, "how long to wait for the last receipts")
	c.Flags().StringVar(&f.scheme, "scheme", "0", "the signature `SCHEME`: 0 signs typed data, 1 signs the body hash, and eth sends Ethereum transactions")
	c.Flags().StringVar(&cfg.Asset, "asset", "", "the `ASSET` to transfer, by symbol or address; defaults to the settlement asset")
	c.Flags().StringVar(&cfg.Seed, "seed", "", "the `TEXT` from which the accounts are derived; random if omitted")
	c.Flags().BoolVar(&cfg.Verify, "verify", false, "afterwards, compare every balance on every node with the receipts")
	c.Flags().StringVar(&f.mnemonic, "mnemonic", layout.Mnemonic, "the `MNEMONIC` of the funding account; the default is the devnet's")
	c.Flags().Uint32Var(&f.index, "mnemonic-index", 0, "the `INDEX` of the funding account in --mnemonic")
	c.Flags().StringVar(&f.from, "keystore", "", "the funding `KEY`, by address or file, instead of --mnemonic")
	c.Flags().StringVar(&f.registrar, "registrar", "", "a registrar's admin `KEY`, by address or file, with which to admit the accounts first")
	c.Flags().Uint32Var(&f.registrarIndex, "registrar-index", 0, "the `INDEX` of the registrar's admin account in --mnemonic, instead of --registrar")
	c.MarkFlagsMutuallyExclusive("registrar", "registrar-index")
	f.keys = addSigningFlags(c)
	f.access.add(c)
	return withAction(c, func(c *cobra.Command, _ []string) error {
		if err := f.complete(c, &cfg); err != nil {
			return err
		}
		screen := &benchScreen{out: c.ErrOrStderr(), live: isTerminal(c.ErrOrStderr())}
		if !asJSON(c) {
			screen.table = c.OutOrStdout()
			// Show who signs, but do not prompt: the flags already specify the load.
			fmt.Fprintf(screen.table, "seed %s\npaid by %s, which funds %d accounts\n", cfg.Seed, cfg.Funder.Address(), cfg.Accounts)
			if cfg.Registrar != nil {
				fmt.Fprintf(screen.table, "admitted by %s\n", cfg.Registrar.Address())
			}
		}
		var err error
		if cfg.Client, err = f.access.options(); err != nil {
			return err
		}
		cfg.Stage, cfg.Live = screen.stage, screen.row
		result, runErr := bench.Run(c.Context(), cfg)
		screen.clear()
		if result == nil {
			return withRegistrarHint(runErr)
		}
		if err := show(c, result, benchText(result)); err != nil {
			return err
		}
		if runErr != nil {
			return runErr
		}
		return benchFailure(result)
	})
}

// withRegistrarHint suggests --registrar if a run failed because its accounts are not admitted.
func withRegistrarHint(err error) error {
	return withHint(err, ledger.CodeRecipientNotAdmitted.String(), "pass a registrar's admin key with --registrar to admit the accounts")
}

// complete fills in the rest of cfg from the flags, and validates it.
func (f *benchFlags) complete(c *cobra.Command, cfg *bench.Config) error {
	switch {
	case cfg.Rate == 0 && c.Flags().Changed("rate"):
		return exitError(exitUsage, errors.New("--rate 0: must be above 0"), "to use --inflight instead, omit --rate")
	case cfg.Rate == 0 && cfg.Inflight == 0 && !c.Flags().Changed("inflight"):
		cfg.Rate = 100
	}
	scheme, known := benchSchemes[f.scheme]
	if !known {
		return exitError(exitUsage, fmt.Errorf("--scheme %q: must be 0, 1 or eth", f.scheme), "")
	}
	cfg.Scheme = scheme
	if cfg.Seed == "" {
		var random [8]byte
		_, _ = rand.Read(random[:]) // never fails
		cfg.Seed = hex.EncodeToString(random[:])
	}
	var err error
	if cfg.Funder, err = f.signer(c, f.from, f.index); err != nil {
		return err
	}
	if f.registrar != "" || c.Flags().Changed("registrar-index") {
		if cfg.Registrar, err = f.signer(c, f.registrar, f.registrarIndex); err != nil {
			return err
		}
	}
	return exitError(exitUsage, cfg.Check(), "run `tally bench --help`")
}

// signer returns a signer for the named key or, if name is empty, for the mnemonic's key at index.
func (f *benchFlags) signer(c *cobra.Command, name string, index uint32) (client.Signer, error) {
	if name != "" {
		return f.keys.signer(c, name)
	}
	key, err := mnemonic.Derive(f.mnemonic, "", index)
	if err != nil {
		return nil, exitError(exitUsage, err, "check --mnemonic and its index")
	}
	return client.NewLocalSigner(key), nil
}

// benchFailure returns an error if the result shows differences or missing transactions.
func benchFailure(r *bench.Result) error {
	switch {
	case len(r.Differences) > 0:
		message := fmt.Sprintf("%d differences between the nodes and the receipts:", len(r.Differences))
		for _, d := range r.Differences {
			message += fmt.Sprintf("\n  %s: %s is %s, expected %s", d.Node, d.What, d.Have, d.Want)
		}
		return exitError(exitDiffers, errors.New(message), "")
	case r.Lost > 0:
		return exitError(exitDiffers, fmt.Errorf("%d transactions have no definite result, including %s", r.Lost, r.LostHashes[0]),
			"check the nodes' logs, use `tally tx get` to see whether they were committed later, or increase --grace")
	case r.NotTaken > 0:
		return exitError(exitDiffers, fmt.Errorf("%d scheduled transactions were not accepted by any node", r.NotTaken),
			"the nodes cannot keep up: lower --rate, or increase --grace")
	}
	return nil
}

func benchText(r *bench.Result) string {
	var b strings.Builder
	fmt.Fprintf(&b, "\nsubmitted   %d\ncommitted   %d\nrefused     %d%s\nlost        %d\n",
		r.Submitted, r.Committed, r.Refused, reasonList(r.Reasons), r.Lost)
	if r.NotTaken > 0 {
		fmt.Fprintf(&b, "not taken   %d more were scheduled, but no node accepted them\n", r.NotTaken)
	}
	fmt.Fprintf(&b, "rate        %.1f transfers/s over %.1f s\n", r.TransfersPerSecond, r.Elapsed.Seconds())
	fmt.Fprintf(&b, "latency     p50 %.1f ms, p90 %.1f ms, p99 %.1f ms, max %.1f ms\n",
		r.LatencyMs.P50, r.LatencyMs.P90, r.LatencyMs.P99, r.LatencyMs.Max)
	if r.Cores > 0 {
		fmt.Fprintf(&b, "generator   %.2f of a core\n", r.Cores)
	}
	if len(r.Retries) > 0 {
		fmt.Fprintf(&b, "retries    %s\n", reasonList(r.Retries))
	}
	if r.Late > 0 {
		fmt.Fprintf(&b, "note        %d committed transactions had no receipt in time, and are excluded from the latency\n", r.Late)
	}
	if r.SignedLate > 0 {
		fmt.Fprintf(&b, "note        %d transactions were signed during the run, which used extra CPU\n", r.SignedLate)
	}
	if r.Verified {
		fmt.Fprintf(&b, "verified    at height %d: %d differences\n", r.VerifyHeight, len(r.Differences))
	}
	return b.String()
}

// reasonList formats a count for each reason, most frequent first.
func reasonList(reasons map[string]uint64) string {
	if len(reasons) == 0 {
		return ""
	}
	names := slices.SortedFunc(maps.Keys(reasons), func(a, b string) int {
		return cmp.Or(cmp.Compare(reasons[b], reasons[a]), cmp.Compare(a, b))
	})
	return " (" + joinItems(names, ", ", func(name string) string { return fmt.Sprintf("%s %d", name, reasons[name]) }) + ")"
}

// benchScreen prints a run's progress: the current stage on standard error, and one table row
// per second on standard output.
type benchScreen struct {
	out   io.Writer
	table io.Writer // nil with --json
	live  bool      // out is a terminal: lines may be overwritten
	last  string    // the name of the previous stage
	rows  int
}

// stage shows progress. It is called by one goroutine at a time.
func (s *benchScreen) stage(name string, done, total int) {
	if s.live {
		fmt.Fprintf(s.out, "\r\033[K%s %d of %d", name, done, total)
		return
	}
	if name != s.last && s.table != nil {
		fmt.Fprintf(s.out, "%s %d\n", name, total)
	}
	s.last = name
}

func (s *benchScreen) clear() {
	if s.live {
		fmt.Fprint(s.out, "\r\033[K")
	}
}

func (s *benchScreen) row(l bench.Live) {
	if s.table == nil {
		return
	}
	s.clear()
	if s.rows%20 == 0 {
		fmt.Fprintln(s.table, " time submitted committed refused waiting   per sec p50 ms p90 ms p99 ms max ms")
	}
	s.rows++
	fmt.Fprintf(s.table, "%4.0fs %9d %9d %7d %7d %9.0f %6.1f %6.1f %6.1f %6.1f\n", l.Elapsed.Seconds(), l.Submitted, l.Committed,
		l.Refused, l.Waiting, l.TransfersPerSecond, l.LatencyMs.P50, l.LatencyMs.P90, l.LatencyMs.P99, l.LatencyMs.Max)
}

func isTerminal(w io.Writer) bool {
	f, ok := w.(*os.File)
	return ok && term.IsTerminal(int(f.Fd()))
}
