package main

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/gorilla/websocket"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/client/proof"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

// Anyone can remove a vote from a proof, so the output must not claim that a validator did not sign. The output also must
// not suggest --validators if that flag was given.
func TestProofSummaryDoesNotClaimThatAnOmittedValidatorFailedToSign(t *testing.T) {
	p := &proof.Proven{Power: 4, Signed: 3, Signers: []proof.Signer{{Power: 3, Vote: "signed"}, {Power: 1, Vote: "missing"}}}
	trust := &proof.Trust{Network: &ledger.Network{ID: "n"}}
	text := provenText(p, trust)
	if strings.Contains(text, "did not sign") || !strings.Contains(text, "power 1  no vote in this proof") ||
		!strings.Contains(text, "pass it with --validators") {
		t.Errorf("of a set that has changed:\n%s", text)
	}
	p.Trusted.Set = true
	if text := provenText(p, trust); strings.Contains(text, "pass it with --validators") || !strings.Contains(text, "the set given with --validators") {
		t.Errorf("of a set that was named:\n%s", text)
	}
}

// If a proof does not include an asset's decimals, the output explains that amounts are in smallest units.
func TestProofSummaryExplainsAmountsWithUnknownDecimals(t *testing.T) {
	const hint = "with 2 decimals, 250 units are 2.50"
	paid := &proof.Proven{Events: []ledger.Event{{Type: ledger.EventIssue, Amount: ledger.NewAmount(250)}}}
	if text := provenText(paid, &proof.Trust{}); strings.Count(text, hint) != 1 {
		t.Errorf("of an amount:\n%s", text)
	}
	paid.Assets = map[crypto.Address]proof.Asset{{}: {Symbol: "EUR", Decimals: 2}}
	if text := provenText(paid, &proof.Trust{}); strings.Contains(text, hint) || !strings.Contains(text, "2.50 EUR") {
		t.Errorf("of an amount of a proven asset:\n%s", text)
	}
	if text := provenText(&proof.Proven{}, &proof.Trust{}); strings.Contains(text, hint) {
		t.Errorf("of no amount:\n%s", text)
	}
}

func TestOnlyAFullProofMayExceedMaxBytes(t *testing.T) {
	vector, err := os.ReadFile("../../client/proof/testdata/full/one-link.json")
	if err != nil {
		t.Fatal(err)
	}
	p, err := proof.ReadFull(vector)
	if err != nil {
		t.Fatal(err)
	}
	p.Genesis += strings.Repeat("\n", proof.MaxBytes/2)
	large, err := json.Marshal(p)
	if err != nil {
		t.Fatal(err)
	}
	path, hash := filepath.Join(t.TempDir(), "proof"), fmt.Sprintf("%x", sha256.Sum256([]byte(p.Genesis)))
	for want, file := range map[string][]byte{
		"and was applied":       large,
		"larger than the limit": append([]byte("TALLYSTICK:1/1:"), large...),
	} {
		if err := os.WriteFile(path, file, 0o600); err != nil {
			t.Fatal(err)
		}
		var out bytes.Buffer
		execute(t.Context(), []string{"receipt", "verify", path, "--genesis-hash", hash}, &out, &out)
		if !strings.Contains(out.String(), want) {
			t.Errorf("want %q, got %s", want, &out)
		}
	}
}

func TestFullProofAboveTheWebSocketLimitSuggestsHTTP(t *testing.T) {
	err := withFullProofHint(errors.Join(&client.Error{Name: client.NameUnreachable}, websocket.ErrReadLimit))
	if hint := asFailure(err).hint; !strings.Contains(hint, "https://") {
		t.Errorf("the hint is %q", hint)
	}
}
