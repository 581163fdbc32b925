// Package surface compares the current interfaces with those of the latest release: Go packages, JSON-RPC, REST, commands,
// and JSON and CSV responses. Settings and encodings are stored data, so they are compared with those of every release.
//
// The baselines in ../testdata were produced by each release's own code and are never edited. If a test fails,
// either restore the interface or add the change and its reason to the allowed table. An addition to an
// interface passes if the released versions can still read the result.
package surface

import (
	"archive/zip"
	"bytes"
	"fmt"
	"io"
	"os"
	"slices"
	"testing"

	"github.com/tallystick/tallystick/test/compat/released"
)

// Area is a group of interfaces that one test checks.
type Area string

// The areas.
const (
	GoPackages  Area = "Go packages"
	JSONRPC     Area = "JSON-RPC"
	REST        Area = "REST API"
	Messages    Area = "webhooks, live updates and exports"
	Commands    Area = "commands"
	Settings    Area = "settings"
	Files       Area = "files of keys and webhooks"
	Transaction Area = "transaction files"
	Formats     Area = "formats"
)

// An allowance permits one incompatible change.
type allowance struct {
	area   Area
	change string // the comparison's exact message
	reason string // why it is allowed: what users gain, or the vote that activates it
}

// allowed lists the intended changes. A change to an interface needs an upgrade step in the changelog. An entry that matches no
// change fails the test, so recording a release ends the entries for interfaces.
var allowed = []allowance{
	{Commands, `tally pay --asset: the type changed from string (without a value: "") to stringArray ("")`, "the flag can be given once for each currency"},
	{Commands, `tally pay --asset: the default changed from "" to "[]"`, "omitting the flag still selects no asset"},
	{Commands, "tally apikey new --account: new constraint bash_completion_one_required_flag true", "a forgotten flag does not give a customer the whole ledger"},
	{Settings, "rpc.max_batch: set by default it was 100, and is 1000", "indexers send batches up to go-ethereum's limit, which were rejected"},
}

// Check fails for each change that is not allowed, and for each unused allowance in the area.
func Check(t testing.TB, area Area, changes []string) {
	t.Helper()
	report(t, disallowed(allowed, area, changes))
}

func report(t testing.TB, problems []string) {
	t.Helper()
	for _, problem := range problems {
		t.Error(problem)
	}
	if len(problems) > 0 {
		t.Log("This breaks users of a released interface. If they gain from it, add an upgrade step to the changelog, and " +
			"add the change verbatim, with the reason, to the allowed table in test/compat/surface/surface.go.")
	}
}

// checkStored is like Check for a stored format, which must be compatible with every release. If several releases differ
// from the current code in the same way, one entry in the allowed table covers them all.
func checkStored(t testing.TB, area Area, changesSince func(released.Release) []string) {
	t.Helper()
	var changes []string
	for _, r := range released.All {
		for _, change := range changesSince(r) {
			t.Logf("since %s: %s", r.Name, change)
			changes = append(changes, change)
		}
	}
	slices.Sort(changes)
	Check(t, area, slices.Compact(changes))
}

func permits(allowed []allowance, area Area, change string) bool {
	return slices.ContainsFunc(allowed, func(a allowance) bool { return a.area == area && a.change == change })
}

func disallowed(allowed []allowance, area Area, changes []string) []string {
	var problems []string
	for _, change := range changes {
		if !permits(allowed, area, change) {
			problems = append(problems, fmt.Sprintf("%s: %s", area, change))
		}
	}
	for _, a := range allowed {
		if a.area == area && (a.reason == "" || !slices.Contains(changes, a.change)) {
			problems = append(problems, fmt.Sprintf("%s: the allowance %q is unused or has no reason: correct it or remove it", area, a.change))
		}
	}
	return problems
}

// Baseline reads a baseline that must be identical in all releases.
func Baseline(t testing.TB, name string) []byte {
	t.Helper()
	latest := baseline(t, released.Latest(), name)
	for _, r := range released.All {
		if !bytes.Equal(baseline(t, r, name), latest) {
			t.Fatalf("%s differs between %s and %s", name, r.Name, released.Latest().Name)
		}
	}
	return latest
}

// baseline reads a file recorded from a release.
func baseline(t testing.TB, r released.Release, name string) []byte {
	t.Helper()
	data, err := os.ReadFile(r.Testdata(name))
	if err != nil {
		t.Fatal(err)
	}
	return data
}

// Source reads a file from a release's source.zip.
func Source(t testing.TB, r released.Release, name string) []byte {
	t.Helper()
	archive := openSource(t, r)
	file, err := archive.Open(name)
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	data, err := io.ReadAll(file)
	if err != nil {
		t.Fatal(err)
	}
	return data
}

func openSource(t testing.TB, r released.Release) *zip.ReadCloser {
	t.Helper()
	archive, err := zip.OpenReader(r.Testdata("source.zip"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { archive.Close() })
	return archive
}
