// Command mutate disables each filter for bound API keys in turn, and requires the leak test to fail. Run it with
// scripts/check-leaks.
//
// It reads the filters from testdata/mutations.txt, and builds one test binary with `go test -overlay`. That
// binary contains every mutation, and an environment variable selects one. The source files are not changed.
package main

import (
	"bufio"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"log"
	"math"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"sync/atomic"

	"golang.org/x/sync/errgroup"
)

const (
	table    = "test/leak/testdata/mutations.txt"
	variable = "LEAK_MUTATION"
)

func main() {
	log.SetFlags(0)
	work := flag.String("work", "", "an empty directory for temporary files")
	flag.Parse()
	if err := run(*work, flag.Arg(0)); err != nil {
		log.Fatal("check-leaks: ", err)
	}
}

func run(work, pattern string) error {
	selected, err := regexp.Compile(pattern)
	if err != nil {
		return err
	}
	mutations, err := readMutations(table)
	if err != nil {
		return err
	}
	binary, err := build(work, mutations)
	if err != nil {
		return err
	}
	if failure, err := test(binary, 0); failure != "" || err != nil {
		return fmt.Errorf("the test fails without a mutation (%s, %v): run go test -tags long ./test/leak", failure, err)
	}
	if mutations = slices.DeleteFunc(mutations, func(m mutation) bool { return !selected.MatchString(m.String()) }); len(mutations) == 0 {
		return fmt.Errorf("no mutation in %s matches %q", table, pattern)
	}
	return testEach(binary, mutations)
}

func testEach(binary string, mutations []mutation) error {
	var detected atomic.Int64
	var group errgroup.Group
	group.SetLimit(runtime.GOMAXPROCS(0))
	for _, m := range mutations {
		group.Go(func() error {
			switch failure, err := test(binary, m.line); {
			case err != nil:
				fmt.Printf("ERROR     %s (%v)\n", m, err)
			case failure == "":
				fmt.Printf("SURVIVED  %s\n", m)
			default:
				detected.Add(1)
				fmt.Printf("detected  %s (%s)\n", m, failure)
			}
			return nil
		})
	}
	_ = group.Wait() // the functions return no error
	fmt.Printf("The test detected %d of %d mutations.\n", detected.Load(), len(mutations))
	if int(detected.Load()) < len(mutations) {
		return errors.New("extend the test for each survivor, or remove the filter if it is redundant")
	}
	return nil
}

// build compiles the leak test with all mutations, and returns the binary's path.
func build(work string, mutations []mutation) (string, error) {
	sources, err := mutatedSources(mutations)
	if err != nil {
		return "", err
	}
	replace := map[string]string{}
	for path, source := range sources {
		replace[path] = filepath.Join(work, strings.ReplaceAll(path, "/", "_"))
		if err := os.WriteFile(replace[path], []byte(source), 0o600); err != nil {
			return "", err
		}
	}
	overlay, binary := filepath.Join(work, "overlay.json"), filepath.Join(work, "leak.test")
	text, err := json.Marshal(map[string]any{"Replace": replace})
	if err != nil {
		return "", err
	}
	if err := os.WriteFile(overlay, text, 0o600); err != nil {
		return "", err
	}
	compile := exec.Command("go", "test", "-tags=long", "-vet=off", "-c", "-overlay", overlay, "-o", binary, "./test/leak")
	if output, err := compile.CombinedOutput(); err != nil {
		return "", fmt.Errorf("build the mutated test: %w\n%s", err, output)
	}
	return binary, nil
}

var failedCheck = regexp.MustCompile(`--- FAIL: \w+/(\S+)`)

// test runs the binary with the mutation of a line, and returns the first check that fails, or "". A crash is an
// error, because it does not show that the test found a leak.
func test(binary string, line int) (failure string, err error) {
	dir, err := os.MkdirTemp(filepath.Dir(binary), "run")
	if err != nil {
		return "", err
	}
	defer os.RemoveAll(dir)
	cmd := exec.Command(binary, "-test.v=test2json", "-test.timeout=5m") // reports each subtest as it ends
	cmd.Env, cmd.Stderr = append(os.Environ(), fmt.Sprint(variable, "=", line), "TMPDIR="+dir), os.Stderr
	output, err := cmd.StdoutPipe()
	if err != nil {
		return "", err
	}
	if err := cmd.Start(); err != nil {
		return "", err
	}
	lines := bufio.NewScanner(output)
	lines.Buffer(nil, math.MaxInt) // a failure can quote a whole answer, and an unread line would block the test
	for failure == "" && lines.Scan() {
		if match := failedCheck.FindStringSubmatch(lines.Text()); match != nil {
			failure = strings.ReplaceAll(match[1], "_", " ")
			_ = cmd.Process.Kill() // it may have ended already
		}
	}
	if err := cmd.Wait(); err != nil && failure == "" {
		return "", fmt.Errorf("the test ended without a failed check: %w", err)
	}
	return failure, nil
}
