package arch

import (
	"os/exec"
	"slices"
	"strings"
	"testing"
)

// signerPackages are all our packages that tally-signer may link. It holds keys, so each addition needs a reason.
var signerPackages = []string{
	"client/awake",
	"cmd/helptext", "cmd/signing", "cmd/strictflags", "cmd/tally-signer",
	"config", "config/atomicfile", "config/jsonfile", "config/textfile", "config/tomlfile",
	"crypto", "ledger",
	"internal/dirlock", "internal/signerprogram",
	"node/comet/wal", "node/internal/reactor", "node/setup/card", "node/setup/nodehome",
	"node/validator/pkcs11", "node/validator/remotesigner", "node/validator/signer",
}

func TestTallySignerLinksNoNode(t *testing.T) {
	out, err := exec.Command("go", "list", "-deps", module+"/cmd/tally-signer").Output()
	if err != nil {
		t.Fatalf("go list: %v", err)
	}
	linked := strings.Fields(string(out))
	for _, path := range linked {
		name, ours := strings.CutPrefix(path, module+"/")
		if ours && !slices.Contains(signerPackages, name) || within(path, "github.com/cockroachdb/pebble") {
			t.Errorf("tally-signer links %s", path)
		}
	}
	for _, name := range signerPackages {
		if !slices.Contains(linked, module+"/"+name) {
			t.Errorf("tally-signer no longer links %s: remove it from the list", name)
		}
	}
}
