package main

import (
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/ledger"
)

// The CLI must replace error hints that mention RPC methods with hints that mention commands. The test skips errors of
// eth_* methods, which the CLI never receives.
func TestCLIErrorHintsDoNotMentionRPCMethods(t *testing.T) {
	data, err := os.ReadFile("../../docs/reference/json-rpc.md")
	if err != nil {
		t.Fatal(err)
	}
	rows := regexp.MustCompile("(?m)^\\| -?[0-9]+ \\| `([A-Za-z]+)` \\| (.*) \\| (.*) \\|$").FindAllSubmatch(data, -1)
	if len(rows) < 100 {
		t.Fatalf("docs/reference/json-rpc.md has %d errors", len(rows))
	}
	methods := regexp.MustCompile(`\b(ledger_|eth_|rpc\.|data\.)`)
	for _, row := range rows {
		name := string(row[1])
		meaning := row[2]
		hint := string(row[3])
		if regexp.MustCompile(`\beth_`).Match(append(meaning, hint...)) {
			continue
		}
		if shown := commandHint(&client.Error{Name: name, Hint: hint}); methods.MatchString(shown) {
			t.Errorf("%s: %s", name, shown)
		}
	}
}

func TestOnlyTheBenchCommandSuggestsTheRegistrarFlag(t *testing.T) {
	refused := &client.Error{Name: ledger.CodeRecipientNotAdmitted.String()}
	for err, bench := range map[error]bool{fromClient(refused): false, withRegistrarHint(refused): true} {
		if f := asFailure(err); strings.Contains(f.hint, "--registrar") != bench || strings.Contains(f.hint, "tally account admit") == bench {
			t.Errorf("of bench: %t, and the hint is %q", bench, f.hint)
		}
	}
}
