//go:build long

package network

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// runbook runs the shell blocks of a page in docs.
type runbook struct {
	t        testing.TB
	blocks   map[string][]string // the page's shell code blocks, by section heading
	notRun   map[blockID]bool
	examples *strings.Replacer // replaces the page's example paths
	dir      string            // the working directory of all commands
	env      []string          // a later value of a variable overrides an earlier one
}

// blockID identifies a shell block by its heading, and its index under that heading.
type blockID struct {
	heading string
	index   int
}

// shellPrelude defines the command tally. It answers the confirmation prompts, which need a terminal, and adapts
// key derivation and timeouts to a busy machine.
const shellPrelude = `set -eu
tally() {
	case "$1 $2" in
	'key new') set -- "$@" --light ;;
	*' show' | *' list' | 'account keys' | 'doctor '* | 'tx send') set -- "$@" --timeout 5m ;;
	*) set -- "$@" --timeout 5m --yes ;;
	esac
	"$PROGRAM" "$@"
}
`

// readRunbook reads a page whose commands are to be run with the given tally binary.
func readRunbook(t testing.TB, path, program string, examples *strings.Replacer) *runbook {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	b := &runbook{t: t, blocks: map[string][]string{}, notRun: map[blockID]bool{}, examples: examples, dir: t.TempDir()}
	b.env = append(cleanEnvironment(), "PROGRAM="+program, "HOME="+b.dir, "TALLY_PASSPHRASE="+passphrase)
	shellBlock := regexp.MustCompile("(?s)```sh\n(.*?)```")
	for section := range strings.SplitSeq(string(text), "\n## ") {
		heading, _, _ := strings.Cut(section, "\n")
		for i, match := range shellBlock.FindAllStringSubmatch(section, -1) {
			b.blocks[heading] = append(b.blocks[heading], match[1])
			b.notRun[blockID{heading, i}] = true
		}
	}
	return b
}

// run runs one of the page's blocks, as the user whose keys are in the given directory, which must be named "keys".
func (b *runbook) run(keys, heading string, index int) output {
	b.t.Helper()
	if index >= len(b.blocks[heading]) {
		b.t.Fatalf("the page has no block %d under the heading %q", index, heading)
	}
	delete(b.notRun, blockID{heading, index})
	return b.shell(keys, b.blocks[heading][index])
}

// shell is like run, for commands that are not on the page.
func (b *runbook) shell(keys, script string) output {
	b.t.Helper()
	cmd := exec.CommandContext(b.t.Context(), "sh", "-c", shellPrelude+b.examples.Replace(script))
	cmd.Dir, cmd.Env = b.dir, append(slices.Clone(b.env), "TALLY_HOME="+filepath.Dir(keys))
	text, err := cmd.CombinedOutput()
	if cmd.ProcessState == nil {
		b.t.Fatalf("run %s: %v", script, err)
	}
	return output{b.t, script, string(text), cmd.ProcessState.ExitCode()}
}

// setProposal sets $PROPOSAL to the number of the proposal that a command has created.
func (b *runbook) setProposal(created output) {
	b.t.Helper()
	b.env = append(b.env, "PROPOSAL="+created.find(regexp.MustCompile(`created proposal (\d+)`)))
}

// wantAllRun checks that the test has run every block of the page.
func (b *runbook) wantAllRun() {
	b.t.Helper()
	for id := range b.notRun {
		b.t.Errorf("block %d under the heading %q was not run", id.index, id.heading)
	}
}

// output is the result of a script: its standard output and error, and its exit code.
type output struct {
	t            testing.TB
	script, text string
	code         int
}

// wants ends the test unless the script has exited with the code and printed the text.
func (o output) wants(code int, text string) {
	o.t.Helper()
	if o.code != code || !strings.Contains(o.text, text) {
		o.t.Fatalf("%s\nexited with code %d, want %d and %q:\n%s", o.script, o.code, code, text, o.text)
	}
}

// find returns the first group of a pattern in the output of a script that must have succeeded.
func (o output) find(pattern *regexp.Regexp) string {
	o.t.Helper()
	match := pattern.FindStringSubmatch(o.text)
	if o.code != 0 || match == nil {
		o.t.Fatalf("%s\nexited with code %d, want 0 and a match for %s:\n%s", o.script, o.code, pattern, o.text)
	}
	return match[1]
}
