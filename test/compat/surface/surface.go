// Package surface compares the current interfaces with those of every release: Go
// packages, JSON-RPC, REST, commands, settings, and JSON, TOML and CSV formats.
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
	reason string // why it is allowed: the bug that it fixes, or the vote that activates it
}

// allowed lists the intended changes, by the last release that has the old behaviour. An entry applies to that
// release and to earlier ones. An entry that matches no change fails the test.
var allowed = map[string][]allowance{"0.2.0": append([]allowance{
	{JSONRPC, `ProofValidator.signature: pattern was "^0x[0-9a-fA-F]{130}$", and is "^0x([0-9a-fA-F]{128})?$"`,
		"the description was wrong: every release returns 64 bytes, or none for a missing vote"},
	{Settings, "rpc.max_batch: set by default it was 100, and is 1000", "indexers send batches up to go-ethereum's limit, which were rejected"},
	{GoPackages, "ledger.Protocol: value changed from 1 to 4", "a network activates the new protocol version only by a vote"},
	{GoPackages, "ledger.Protocol: value changed from 2 to 4", "a network activates the new protocol version only by a vote"},
}, protocol3Changes()...), "0.3.0": {
	{GoPackages, "ledger.Protocol: value changed from 3 to 4", "a network activates the new protocol version only by a vote"},
	{JSONRPC, `TypedSetParameterAction.name: may now be "maxNewRecords"`, "it appears only on a network that has chosen protocol 4"},
	{JSONRPC, `ActionList[]: may now be {"additionalProperties":false,` +
		`"properties":{"setParameter":{"$ref":"#/components/schemas/SetParameterAction"}},` +
		`"required":["setParameter"],"title":"ActionListItemWithSetParameter","type":"object"}`,
		"the action's name can be maxNewRecords on a network that has chosen protocol 4"},
}}

// allowedSince returns the entries of a table that apply to a release.
func allowedSince(table map[string][]allowance, r released.Release) (entries []allowance) {
	for _, later := range released.All[slices.Index(released.All, r):] {
		entries = append(entries, table[later.Name]...)
	}
	return entries
}

// Check fails for each change that is not allowed, and for each unused allowance in the area.
func Check(t testing.TB, area Area, changes []string) {
	t.Helper()
	report(t, disallowed(allowedSince(allowed, released.All[0]), area, changes))
}

func report(t testing.TB, problems []string) {
	t.Helper()
	for _, problem := range problems {
		t.Error(problem)
	}
	if len(problems) > 0 {
		t.Log("This breaks users of a released interface: keep the old form and add the new one alongside it. " +
			"If the change corrects a wrong result or needs a protocol upgrade to take effect, " +
			"add it verbatim, with the reason, to the allowed table in test/compat/surface/surface.go.")
	}
}

// checkReleases is like Check for the changes since every release. If several releases differ from the current
// code in the same way, one entry in the allowed table covers all those releases.
func checkReleases(t testing.TB, area Area, changesSince func(released.Release) []string) {
	t.Helper()
	changes := map[released.Release][]string{}
	for _, r := range released.All {
		changes[r] = changesSince(r)
		for _, change := range changes[r] {
			t.Logf("since %s: %s", r.Name, change)
		}
	}
	report(t, disallowedByRelease(allowed, area, changes))
}

// disallowedByRelease is like disallowed, and also reports the changes that are allowed only for earlier releases.
func disallowedByRelease(table map[string][]allowance, area Area, changes map[released.Release][]string) []string {
	var all, problems []string
	entries := allowedSince(table, released.All[0])
	for _, r := range released.All {
		all = append(all, changes[r]...)
		for _, change := range changes[r] {
			if permits(entries, area, change) && !permits(allowedSince(table, r), area, change) {
				problems = append(problems, fmt.Sprintf("%s: %s: this is allowed only for releases before %s", area, change, r.Name))
			}
		}
	}
	slices.Sort(all)
	return append(problems, disallowed(entries, area, slices.Compact(all))...)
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
