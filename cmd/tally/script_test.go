package main

import (
	"encoding/json"
	"errors"
	"os/exec"
	"path/filepath"
	"strconv"
	"testing"
	"time"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/tallystick/tallystick/node/devnet/devnettest"
	"github.com/tallystick/tallystick/test/compat/homes"
)

// patience is a timeout for hung tests. It is generous because the machine may stall.
const patience = 5 * time.Minute

func TestMain(m *testing.M) {
	testscript.Main(m, map[string]func(){"tally": main})
}

func TestCommandsReadFilesFromAnEarlierRelease(t *testing.T) {
	runScripts(t, "testdata/released.txtar")
}

// runScripts runs the scripts that match a pattern. They drive the program as a user does, and need no node.
func runScripts(t *testing.T, pattern string) {
	files, err := filepath.Glob(pattern)
	if err != nil || len(files) == 0 {
		t.Fatalf("no script matches %s: %v", pattern, err)
	}
	released, err := filepath.Abs("../../test/compat/testdata/b3fdabc/homes")
	if err != nil {
		t.Fatal(err)
	}
	testscript.Run(t, testscript.Params{
		Files:               files,
		RequireExplicitExec: true,
		RequireUniqueNames:  true,
		Cmds: map[string]func(*testscript.TestScript, bool, []string){
			"exits": exits,
			"field": field,
			"recorded": func(ts *testscript.TestScript, _ bool, _ []string) { // unpacks node directories from an earlier release
				_, err := homes.Unpack(released+".tar.zst", ts.MkAbs("."))
				ts.Check(err)
			},
		},
		Setup: func(e *testscript.Env) error {
			e.Setenv("HOME", e.WorkDir)
			e.Setenv("RELEASED", released)
			e.Setenv("ADDRESS", devnettest.FreeAddress(t))
			return nil
		},
	})
}

// exits is a script command that runs a program and checks its exit code. Example: exits 2 tally frobnicate.
func exits(ts *testscript.TestScript, neg bool, arguments []string) {
	if neg || len(arguments) < 2 {
		ts.Fatalf("usage: exits code program [argument...]")
	}
	want, err := strconv.Atoi(arguments[0])
	ts.Check(err)
	err = ts.Exec(arguments[1], arguments[2:]...)
	got := 0
	var exit *exec.ExitError
	if errors.As(err, &exit) {
		got = exit.ExitCode()
	} else {
		ts.Check(err)
	}
	if got != want {
		ts.Fatalf("exit code %d, want %d", got, want)
	}
}

// field is a script command that stores a field of the last JSON output in a variable. Example: field NODE nodeId.
func field(ts *testscript.TestScript, neg bool, arguments []string) {
	if neg || len(arguments) != 2 {
		ts.Fatalf("usage: field variable name")
	}
	fields := map[string]any{}
	ts.Check(json.Unmarshal([]byte(ts.ReadFile("stdout")), &fields))
	value, is := fields[arguments[1]].(string)
	if !is {
		ts.Fatalf("there is no text %s", arguments[1])
	}
	ts.Setenv(arguments[0], value)
}
