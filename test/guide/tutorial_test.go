//go:build long && unix

package guide

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/tallystick/tallystick/node/devnet/devnettest"
	"github.com/tallystick/tallystick/node/setup/layout"
)

// patientCurl makes curl wait until the explorer has indexed the node's latest block. The tutorial omits this wait,
// because indexing finishes before a person can type the next command.
const patientCurl = `curl() {
	latest=$(tally status | awk '$1 == "height" { print $2 + 0 }')
	until command curl --noproxy '*' -fs "http://127.0.0.1:8845/api/v1/blocks/$latest" > /dev/null; do sleep 0.2; done
	command curl --noproxy '*' "$@"
}
`

func TestTutorialCommandsPrintTheDocumentedOutput(t *testing.T) {
	t.Parallel()
	checkExamples(t, readExamples(t, "../../docs/start/tutorial.md"), devnettest.FreePorts(t, 4))
}

// checkExamples runs the examples in one shell, with a devnet at the given base port, and checks their output.
func checkExamples(t *testing.T, examples []example, base int) {
	t.Helper()
	const separator = "== next block"
	script := "set -eu\ncommand -v curl\n" + patientCurl
	for _, e := range examples {
		script += fmt.Sprintf("%secho '%s'\n", e.commands, separator)
	}
	ports := map[string]int{"8545": base, "8845": base + layout.ExplorerPort}
	script = regexp.MustCompile(`\b8[58]45\b`).ReplaceAllStringFunc(script, func(port string) string { return strconv.Itoa(ports[port]) })
	outputs := strings.Split(run(t, script), separator)
	for i, e := range examples {
		if line := firstMissingLine(e.shown, outputs[i]); line != "" {
			t.Errorf("%s\ndoes not print %q, but:\n%s", e.commands, line, outputs[i])
		}
	}
}

// An example is an sh block, and the following text block, if any, which shows some of the lines that it must print.
type example struct{ commands, shown string }

// insertAfter appends commands to the first block that contains text.
func insertAfter(t *testing.T, examples []example, text string, commands ...string) {
	t.Helper()
	i := slices.IndexFunc(examples, func(e example) bool { return strings.Contains(e.commands, text) })
	if i < 0 {
		t.Fatalf("no block contains %q", text)
	}
	examples[i].commands += strings.Join(commands, "\n") + "\n"
}

// refused returns a shell command that fails unless the ledger refuses the arguments of tally.
func refused(arguments string) string {
	return fmt.Sprintf(`code=0; tally %s --yes || code=$?; test $code = 7`, arguments)
}

func readPage(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func readExamples(t *testing.T, path string) (examples []example) {
	t.Helper()
	for _, block := range regexp.MustCompile("(?s)```(sh|text)\n(.*?)```").FindAllStringSubmatch(readPage(t, path), -1) {
		switch {
		case block[1] == "sh":
			examples = append(examples, example{commands: block[2]})
		case len(examples) == 0:
			t.Fatalf("%s shows output before its first command", path)
		default:
			examples[len(examples)-1].shown += block[2]
		}
	}
	if len(examples) == 0 {
		t.Fatalf("%s has no commands", path)
	}
	return examples
}

// firstMissingLine returns "" if the output has all the shown lines, in order. It may have other lines too, and
// "…" matches any text within a line.
func firstMissingLine(shown, output string) string {
	for line := range strings.Lines(shown) {
		pattern := strings.ReplaceAll(regexp.QuoteMeta(strings.TrimSuffix(line, "\n")), "…", ".*")
		match := regexp.MustCompile("(?m)^" + pattern + "$").FindStringIndex(output)
		if match == nil {
			return line
		}
		output = output[match[1]:]
	}
	return ""
}
