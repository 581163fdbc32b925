package rpc

import (
	"os"
	"strings"
	"testing"

	"github.com/tallystick/tallystick/rpc/jsonrpc"
)

// docs/reference/ethereum.md lists every served Ethereum method, and marks any other listed method as refused. A row can name
// several methods.
func TestEthereumDocsListEveryServedMethod(t *testing.T) {
	raw, err := os.ReadFile("../docs/reference/ethereum.md")
	if err != nil {
		t.Fatal(err)
	}
	_, table, found := strings.Cut(string(raw), "## Methods\n")
	if !found {
		t.Fatal("there is no table of methods")
	}
	rows := map[string]string{}
	for line := range strings.Lines(table) {
		cells := strings.Split(line, "|")
		if len(cells) != 5 || !strings.Contains(cells[1], "`") {
			continue
		}
		how := strings.TrimSpace(cells[2])
		for name := range strings.SplitSeq(cells[1], ",") {
			name = strings.Trim(name, " `")
			if rows[name] != "" {
				t.Errorf("%s has two rows", name)
			}
			rows[name] = how
			switch served := methodNamed(name) != nil; how {
			case "exact", "adapted":
				if !served {
					t.Errorf("%s is said to be %s, and is not served", name, how)
				}
			case "refused":
				if served {
					t.Errorf("%s is said to be refused, and is served", name)
				}
			default:
				t.Errorf("%s is %q, not exact, adapted or refused", name, how)
			}
		}
	}
	for _, m := range everyMethod {
		if jsonrpc.IsEthereum(m.Name) && rows[m.Name] == "" {
			t.Errorf("%s has no row", m.Name)
		}
	}
}
