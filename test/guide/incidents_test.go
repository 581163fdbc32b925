//go:build long && unix

package guide

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/ledgertest"
	"github.com/tallystick/tallystick/node/devnet/devnettest"
	"github.com/tallystick/tallystick/node/setup/layout"
)

// The indexes of the thief's key, and of keys that docs/payments/incidents.md imports.
const thiefKey, bobKey, carolKey, newBobKey = 9, 21, 22, 27

func guideKey(index uint32) *crypto.PrivateKey { return layout.DeriveKeys(index, 1)[0] }

// theft gives a thief who has Bob's key a hold and an allowance, and locks Bob out.
const theft = `thief=$(key thief 9)
hold=$(tally hold create --to $thief --asset EUR --amount 300 --expires-in 30d --keys bob --yes | hold_address)
tally allowance grant --spender $thief --asset EUR --amount 1000 --any-payee --expires-in 30d --keys bob --yes
tally account keys set --threshold 1 --key $thief=1 --accept survivingAllowances --keys bob --yes`

func incidentsGuide(t *testing.T) []example {
	// On a busy machine, a validator's votes can be late for several blocks, which looks like an outage.
	return replaceIn(paymentGuide(t, "incidents.md"),
		"proposal create", "proposal create --accept chainHalt", "proposal vote", "proposal vote --accept chainHalt")
}

// The test runs every recipe of docs/payments/incidents.md. Between the page's blocks, it adds the parties that a reader
// does not play.
func TestIncidentRecipesWork(t *testing.T) {
	t.Parallel()
	base := devnettest.FreePorts(t, 4)
	url := fmt.Sprintf("http://127.0.0.1:%d", base)
	examples := replaceIn(repeatKeyed(incidentsGuide(t)), "limit=1000", "limit=1") // every list has several pages
	after := func(text string, commands ...string) { insertAfter(t, examples, text, commands...) }

	after("--key $carol=2", callback(t, func(string) error { return payFromWallet(t.Context(), url) }))

	th := &thief{}
	after("rescue.json", theft,
		"tally hold create --to $bob --asset EUR --amount 7 --expires-in 30d --keys carol2 --yes",
		callback(t, func(hold string) error { return th.start(t.Context(), url, hold) })+"?$hold",
		// However fast the recipe runs, the thief tries everything after each of its commands.
		`tally() { command tally "$@" && `+callback(t, func(string) error { return th.awaitRound() })+"; }")
	after("--holder $bob", "unset -f tally", callback(t, func(string) error { return th.finish(t.Context()) }),
		"tally account show $carol2 | grep 'held 7'")

	after("account close $alice2", refused("transfer --to $alice2 --asset EUR --amount 1 --keys carol2"))
	after("--symbol GOLD ", "tally asset issue --asset GOLD --amount 1000000 --to $thief --keys mint --yes")
	after("--pause GOLD",
		refused("asset pause GOLD --keys mint"), refused("transfer --to $carol2 --asset GOLD --amount 1 --keys thief"))
	after("payments.csv", `curl -fsS "$api/payments.csv?asset=GOLD" | grep ,issue,1000000,GOLD,`)
	after("pay reconciled.csv", "tally pay reconciled.csv --asset GOLD2 --expect-total GOLD2=100 --skip-duplicates "+
		"--from $issuer --keys officers --also-sign $officer1,$officer2 --yes",
		"tally account show $carol2 | grep '^GOLD2  *30$'", `tally asset show GOLD2 --json | grep '"supply":"100"'`)
	after("--set-power $bank_d=0", `until tally member show $bank_d --json | grep '"power":0,'; do sleep 0.2; done`,
		"tally transfer --to $carol2 --asset EUR --amount 3 --keys alice3 --yes")
	after("--remove $bank_d", refused("transfer --to $carol2 --asset EUR --amount 1 --keys alice3"),
		"tally allowance grant --spender $thief --purpose admit --amount 5 --any-payee --expires-in 1d --keys bank-c --yes")
	after("--freeze $bank_d", refused("account admit $bank_d --keys bank-a"),
		"tally account admit $bank_d --keys bank-a --accept revivedKeys --yes", "tally account show $bank_d | grep '^can act  *no'")
	after("revoke --all --from $bank_c", refused("account admit $buyer --owner $bank_c --keys thief"))

	followGuides(t, base, examples)
}

// callback returns a shell command that runs f in this process, and fails if f does. The command ends with a URL,
// whose query is f's argument.
func callback(t *testing.T, f func(query string) error) string {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if err := f(r.URL.RawQuery); err != nil {
			t.Error(err)
			w.WriteHeader(http.StatusInternalServerError)
		}
	}))
	t.Cleanup(server.Close)
	return "command curl --noproxy '*' -fsS " + server.URL + "/"
}

// payFromWallet sends an Ethereum transaction with Carol's key alone. She pays herself, which leaves her balance unchanged.
func payFromWallet(ctx context.Context, url string) error {
	node, err := client.Dial(ctx, url)
	if err != nil {
		return err
	}
	defer node.Close()
	euro, err := node.Asset(ctx, "EUR")
	if err != nil {
		return err
	}
	carol := guideKey(carolKey)
	nonce, err := node.NextNonce(ctx, carol.Address())
	if err != nil {
		return err
	}
	inner := ledgertest.EthereumInner(node.Network(), ledger.EnvelopeDynamicFee, nonce, carol.Address(), euro.Asset, ledger.NewAmount(1))
	_, err = node.SubmitAndWait(ctx, ledgertest.EthereumRaw(node.Network(), carol, inner))
	return err
}
