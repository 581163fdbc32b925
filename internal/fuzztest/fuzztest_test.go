package fuzztest

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/tallystick/tallystick/ledger"
)

// made returns count mutated copies of the first seed. The fuzz target's name determines the mutations.
func made(name string, count int, seeds ...[]any) [][]any {
	m, all := newMutator(name, seeds, dictionary(seeds)), make([][]any, count)
	for i := range all {
		all[i] = m.next(seeds[0])
	}
	return all
}

// The generated inputs must be identical on every machine and run. Update the checksum here after changing the
// mutator.
func TestGoldenChecksumOfMutatedInputsIsUnchanged(t *testing.T) {
	seeds := [][]any{
		{[]byte(`{"name":"a b","n":[1,2]}`), "text", byte(1), uint32(2), uint64(3), int64(-4), true},
		{[]byte("\x00\x01\x02"), "", byte(0), uint32(0), uint64(0), int64(0), false},
	}
	const want = "28cdbd0b11dad8d8dc7d8cc6941f3ab5269ee941c65c434fec3486b1fc92e178"
	digest := func(name string) string {
		return fmt.Sprintf("%x", sha256.Sum256(fmt.Appendf(nil, "%#v", made(name, 2000, seeds...))))
	}
	if got := digest("FuzzX/seed#0"); got != want {
		t.Errorf("the inputs have the sum %s, want %s", got, want)
	}
	if digest("FuzzX/seed#1") == want {
		t.Error("every seed gets the same changes")
	}
}

// Many mutations of a valid seed must remain valid, so that they exercise the code beyond a decoder's first checks.
func TestMutationsIncludeValidAndInvalidInputs(t *testing.T) {
	genesis, err := os.ReadFile("../../ledger/testdata/genesis.json")
	if err != nil {
		t.Fatal(err)
	}
	state, err := os.ReadFile("../../ledger/testdata/state.txt")
	if err != nil {
		t.Fatal(err)
	}
	var assets [][]any
	for _, found := range regexp.MustCompile(`= 0x([0-9a-f]+)`).FindAllStringSubmatch(string(state), -1) {
		record, err := hex.DecodeString(found[1])
		if err != nil {
			t.Fatal(err)
		}
		if _, err := ledger.DecodeAsset(record); err == nil {
			assets = append(assets, []any{record})
		}
	}
	for name, c := range map[string]struct {
		seeds [][]any
		valid func([]byte) bool
	}{
		"text":          {[][]any{{genesis}}, json.Valid},
		"genesis":       {[][]any{{genesis}}, func(b []byte) bool { _, err := ledger.ParseGenesis(b); return err == nil }},
		"binary record": {assets, func(b []byte) bool { _, err := ledger.DecodeAsset(b); return err == nil }},
	} {
		valid, seen := 0, map[string]bool{string(c.seeds[0][0].([]byte)): true}
		for _, input := range made(name, inputs, c.seeds...) {
			b := input[0].([]byte)
			if c.valid(b) && !seen[string(b)] {
				valid++
			}
			seen[string(b)] = true
		}
		t.Logf("%s: %d of %d are different, %d of them valid", name, len(seen)-1, inputs, valid)
		if len(seen) < inputs*3/4 || valid < inputs/100 || valid > inputs/2 {
			t.Errorf("%s: %d different inputs, %d valid", name, len(seen)-1, valid)
		}
	}
}

// planted is the environment variable that makes FuzzPlanted fail on purpose. Its value selects the kind of failure.
const planted = "FUZZTEST_PLANTED"

func FuzzPlanted(tf *testing.F) {
	f := New(tf)
	f.Add([]byte(`{"amount": 12, "to": "it's"}`), uint64(7), byte('\''))
	f.Fuzz(func(t *testing.T, text []byte, n uint64, b byte) {
		if fault := os.Getenv(planted); fault != "" && n == 1<<63 && json.Valid(text) {
			copy(text, "a target may write to its input")
			switch fault {
			case "error":
				t.Error("planted")
			case "fatal":
				t.Fatal("planted")
			case "panic":
				panic("planted")
			case "skip":
				t.Skip("planted")
			}
		}
	})
}

// FuzzPlanted has a deliberate bug that only a mutated seed triggers. The bug must be reported whether it calls
// t.Error, calls t.Fatal or panics. The output must include a command that saves the failing input to the corpus.
func TestMutationsFindPlantedBugs(t *testing.T) {
	program, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	run := func(fault string) (dir, out string) {
		dir = t.TempDir()
		return dir, runPlanted(t, program, dir, fault, "")
	}
	if _, out := run(""); !strings.HasSuffix(out, "PASS\n") {
		t.Fatalf("without a fault: %s", out)
	}
	if _, out := run("skip"); !strings.Contains(out, "--- FAIL: FuzzPlanted/seed#0") || !strings.Contains(out, "return instead") {
		t.Errorf("a target that skips: %s", out)
	}
	for _, fault := range []string{"error", "fatal", "panic"} {
		dir, out := run(fault)
		if !strings.Contains(out, "--- FAIL: FuzzPlanted/seed#0") || !strings.Contains(out, "planted") {
			t.Errorf("%s is not found: %s", fault, out)
			continue
		}
		if _, again := run(fault); command(again) != command(out) {
			t.Errorf("%s: found with\n%s\nand then with\n%s", fault, command(out), command(again))
		}
		keep := exec.Command("sh", "-c", command(out))
		keep.Dir = dir
		if text, err := keep.CombinedOutput(); err != nil {
			t.Errorf("%v: %s\n%s", err, text, out)
			continue
		}
		kept, err := filepath.Glob(filepath.Join(dir, "testdata/fuzz/FuzzPlanted/*"))
		if err != nil || len(kept) != 1 {
			t.Errorf("kept %q, %v", kept, err)
			continue
		}
		if out := runPlanted(t, program, dir, fault, "/"+filepath.Base(kept[0])); !strings.Contains(out, "--- FAIL: FuzzPlanted/"+filepath.Base(kept[0])) {
			t.Errorf("%s does not fail again: %s", kept[0], out)
		}
	}
}

// command extracts from the output the shell command that saves the failing input.
func command(out string) string {
	_, rest, _ := strings.Cut(out, "mkdir -p ")
	line, _, _ := strings.Cut(rest, "\n")
	return "mkdir -p " + line
}

// runPlanted runs FuzzPlanted in a child process in dir, and returns its output. fault selects how the target fails. If
// seed is not empty, only that corpus entry runs.
func runPlanted(t *testing.T, program, dir, fault, seed string) string {
	t.Helper()
	c := exec.Command(program, "-test.run=^FuzzPlanted$"+seed)
	c.Dir, c.Env = dir, append(os.Environ(), planted+"="+fault)
	out, err := c.CombinedOutput()
	if (err != nil) != (fault != "") {
		t.Errorf("with the fault %q: %v\n%s", fault, err, out)
	}
	return string(out)
}
