package main

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/tallystick/tallystick/client/proof"
	"github.com/tallystick/tallystick/rpc/wire"
)

const vectorDir = "../../client/proof/testdata/full/"

func fullProofVector(t *testing.T, name string) *wire.FullReceiptProof {
	t.Helper()
	data, err := os.ReadFile(vectorDir + name)
	if err != nil {
		t.Fatal(err)
	}
	p, err := proof.ReadFull(data)
	if err != nil {
		t.Fatal(err)
	}
	return p
}

func TestReceiptVerifyRequiresARootOfTrust(t *testing.T) {
	full := fullProofVector(t, "events.json")
	for _, p := range []any{&full.Receipt, full} {
		data, err := json.Marshal(p)
		if err != nil {
			t.Fatal(err)
		}
		file := fileWith(t, string(data))
		var out, errs bytes.Buffer
		code := execute(t.Context(), []string{"receipt", "verify", file, "--json"}, &out, &errs)
		if code != exitUsage || out.Len() > 0 || !strings.Contains(errs.String(), `"name":"trustRequired"`) {
			t.Errorf("%T: exit code %d: %s%s", p, code, &out, &errs)
		}
		tallyHere(t, "receipt", "verify", file, "--genesis", fileWith(t, full.Genesis))
	}
}

func TestGenuineProofOfARefusedPaymentIsShownButFails(t *testing.T) {
	hash := fmt.Sprintf("%x", sha256.Sum256([]byte(fullProofVector(t, "refused.json").Genesis)))
	var out, errs bytes.Buffer
	code := execute(t.Context(), []string{"receipt", "verify", vectorDir + "refused.json", "--genesis-hash", hash, "--json"}, &out, &errs)
	if code != exitRefused || !strings.Contains(out.String(), `"status":"refused"`) || !strings.Contains(errs.String(), `"name":"refused"`) {
		t.Errorf("exit code %d: %s%s", code, &out, &errs)
	}
}

// provingNode returns the URL of a node that serves one proof. If bound is set, it denies the full proof.
func provingNode(t *testing.T, p *wire.FullReceiptProof, bound bool) string {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var call struct {
			ID     json.RawMessage
			Method string
		}
		if err := json.NewDecoder(r.Body).Decode(&call); err != nil {
			t.Error(err)
		}
		answer := map[string]any{"jsonrpc": "2.0", "id": call.ID}
		switch {
		case call.Method == "ledger_status":
			answer["result"] = map[string]any{"networkId": p.Receipt.Header.ChainID, "chainId": p.Receipt.Network.ChainID}
		case call.Method == "ledger_getReceiptProof":
			answer["result"] = &p.Receipt
		case call.Method == "ledger_getFullReceiptProof" && bound:
			answer["error"] = map[string]any{"code": -32000, "message": "denied", "data": map[string]any{"name": "notPermitted"}}
		case call.Method == "ledger_getFullReceiptProof":
			answer["result"] = p
		default:
			answer["result"] = nil
		}
		w.Header().Set("Content-Type", "application/json")
		_ = json.NewEncoder(w).Encode(answer)
	}))
	t.Cleanup(server.Close)
	return server.URL
}

func TestExportedReceiptPassesTheCommandThatTheExportPrints(t *testing.T) {
	for name, c := range map[string]struct {
		vector      string
		bound, full bool
		flag        string
	}{
		"the founders signed":         {vector: "events.json", flag: "--genesis"},
		"the validators have changed": {vector: "ten-sets.json", flag: "--validators"},
		"a bound key":                 {vector: "ten-sets.json", bound: true, flag: "--validators"},
		"a full proof":                {vector: "ten-sets.json", full: true, flag: "--genesis-hash"},
	} {
		t.Run(name, func(t *testing.T) {
			p, file := fullProofVector(t, c.vector), filepath.Join(t.TempDir(), "receipt.json")
			out := tallyHere(t, "receipt", "proof", p.Receipt.Hash.String(), "--out", file, fmt.Sprintf("--full=%t", c.full),
				"--rpc", provingNode(t, p, c.bound))
			printed := regexp.MustCompile(`tally receipt verify .* (--\S+) (\S+)\n`).FindStringSubmatch(out)
			if printed == nil || printed[1] != c.flag {
				t.Fatalf("want a command with %s, got:\n%s", c.flag, out)
			}
			value := strings.NewReplacer(
				"genesis.json", fileWith(t, p.Genesis), "…", fmt.Sprintf("%x", sha256.Sum256([]byte(p.Genesis))),
			).Replace(printed[2])
			tallyHere(t, "receipt", "verify", file, c.flag, value)
			if data, err := os.ReadFile(file); err != nil || proof.IsFull(data) != c.full {
				t.Errorf("the file must contain the genesis document only with --full: %v", err)
			}
		})
	}
}
