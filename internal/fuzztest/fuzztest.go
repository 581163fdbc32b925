// Package fuzztest makes an ordinary go test run each fuzz target on a fixed number of mutated seeds. The
// mutations are deterministic, so a change that breaks a decoder fails on every machine, and an unrelated
// change never does.
//
//	func FuzzParse(tf *testing.F) {
//		f := fuzztest.New(tf)
//		f.Add([]byte("a valid file"))
//		f.Fuzz(func(t *testing.T, text []byte) { ... })
//	}
//
// Each seed, from Add or testdata/fuzz, runs with its mutations as one subtest, such as
// FuzzParse/seed#0. Open-ended fuzzing with go test -fuzz (scripts/fuzz) is unaffected.
//
// Seeds must be deterministic. To ignore an input, a target must return rather than call t.Skip, which
// would also skip the remaining inputs.
package fuzztest

import (
	"bytes"
	"crypto/sha256"
	"flag"
	"fmt"
	"reflect"
	"strings"
	"testing"
)

// inputs is the number of mutations per target, divided equally between the added seeds.
const inputs = 1000

// F is a testing.F whose Fuzz method also tries mutated seeds.
type F struct {
	*testing.F
	seeds [][]any
}

// New wraps f, which must not be used directly afterwards.
func New(f *testing.F) *F { return &F{F: f} }

// Add adds a seed, as testing.F.Add does.
func (f *F) Add(seed ...any) {
	f.Helper()
	f.F.Add(seed...)
	f.seeds = append(f.seeds, clone(seed))
}

// Fuzz runs target like testing.F.Fuzz. Without -fuzz, it also runs the mutations of each seed.
func (f *F) Fuzz(target any) {
	f.Helper()
	if flag.Lookup("test.fuzz").Value.String() != "" {
		f.F.Fuzz(target)
		return
	}
	fn := reflect.ValueOf(target)
	words := dictionary(f.seeds)
	share := inputs/max(1, len(f.seeds)) + 1
	f.F.Fuzz(reflect.MakeFunc(fn.Type(), func(args []reflect.Value) []reflect.Value {
		t := args[0].Interface().(*testing.T)
		var seed []any
		for _, arg := range args[1:] {
			seed = append(seed, arg.Interface())
		}
		seed = clone(seed)
		fn.Call(args)
		m := newMutator(t.Name(), f.seeds, words)
		for i := 0; i < share && !t.Failed(); i++ {
			try(t, fn, m.next(seed))
		}
		return nil
	}).Interface())
}

// try runs the target on one input, and reports the input if the target fails or panics.
func try(t *testing.T, target reflect.Value, input []any) {
	returned := false
	defer func() {
		switch {
		case t.Failed() || !returned && !t.Skipped():
			t.Errorf("the failing input is a mutation of this seed. To keep it as a test, run this in the package's directory:\n%s",
				keep(strings.Split(t.Name(), "/")[0], input))
		case !returned:
			t.Error("the target called t.Skip, which skips all remaining inputs; return instead")
		}
	}()
	args := []reflect.Value{reflect.ValueOf(t)}
	for _, value := range clone(input) {
		args = append(args, reflect.ValueOf(value))
	}
	target.Call(args)
	returned = true
}

// keep returns a shell command that adds input to the named target's corpus, in Go's corpus format.
func keep(name string, input []any) string {
	lines := []string{"go test fuzz v1"}
	for _, value := range input {
		switch value.(type) {
		case []byte:
			lines = append(lines, fmt.Sprintf("[]byte(%+q)", value))
		case string:
			lines = append(lines, fmt.Sprintf("string(%+q)", value))
		default:
			lines = append(lines, fmt.Sprintf("%T(%v)", value, value))
		}
	}
	dir := "testdata/fuzz/" + name
	sum := sha256.Sum256([]byte(strings.Join(lines, "\n") + "\n"))
	for i, line := range lines {
		lines[i] = "'" + strings.ReplaceAll(line, "'", `\x27`) + "'"
	}
	return fmt.Sprintf(`mkdir -p %s && printf '%%s\n' %s >%[1]s/%[3]x`, dir, strings.Join(lines, " "), sum[:8])
}

// clone copies an input, since a target may write to its bytes.
func clone(input []any) []any {
	out := make([]any, len(input))
	for i, value := range input {
		if b, ok := value.([]byte); ok {
			value = bytes.Clone(b)
		}
		out[i] = value
	}
	return out
}
