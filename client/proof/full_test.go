package proof_test

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"math/big"
	"os"
	"path/filepath"
	"reflect"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/cometbft/cometbft/crypto/ed25519"
	"github.com/cometbft/cometbft/types"
	"github.com/ethereum/go-ethereum/common"
	ethtypes "github.com/ethereum/go-ethereum/core/types"
	ethcrypto "github.com/ethereum/go-ethereum/crypto"

	"github.com/tallystick/tallystick/client/proof"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/ledgertest"
	"github.com/tallystick/tallystick/node/storage/chainproof"
	"github.com/tallystick/tallystick/rpc/wire"
)

var update = flag.Bool("update", false, "write the vectors anew")

// history is a chain with its genesis and all its validator set changes.
type history struct {
	*chain
	genesis string
	all     []wire.ProofLink // the signed header of each validator set's last block
	links   []wire.ProofLink // the subset of those headers and votes that chainproof.Shorten keeps
	whole   []wire.ProofLink // the same headers as in links, but with all their votes
}

func (h *history) hash() [32]byte { return sha256.Sum256([]byte(h.genesis)) }

func keyOf(i int) ed25519.PrivKey {
	return ed25519.GenPrivKeyFromSecret(fmt.Appendf(nil, "validator %d", i))
}

// newHistory returns a history in which validators are replaced one at a time.
func newHistory(t testing.TB, validators, replaced int) *history {
	t.Helper()
	g := ledgertest.Genesis(ledger.PolicyOpen, "alice")
	g.NetworkID = "proof-test"
	g.ChainID = 777_777
	g.Settlement = "GOLD"
	for i := range validators {
		name := fmt.Sprintf("Bank <%d> & Söhne", i)
		ledgertest.AddMember(g, name, ledger.MinFoundingPower, "validator")
		g.Members[i].ConsensusKey = ledger.ConsensusKey(keyOf(i).PubKey().Bytes())
	}
	built, err := g.Build()
	if err != nil {
		t.Fatal(err)
	}
	h := &history{chain: newChainOf(t, built.Network, 3)}
	h.genesis = string(mustJSON(t, map[string]any{"chain_id": g.NetworkID, "app_state": g})) + "\n"
	h.power, h.keys = ledger.MinFoundingPower, nil
	for i := range validators {
		h.keys = append(h.keys, keyOf(i))
	}
	founders, _ := h.set()
	var signed []*types.LightBlock
	for i := range replaced {
		set, keys := h.set()
		h.keys = append(h.keys[1:len(h.keys):len(h.keys)], keyOf(validators+i))
		next, _ := h.set()
		header := h.header(h.height, set)
		header.NextValidatorsHash = next.Hash()
		h.add(t, &signed, &header, set, keys)
		h.height += 10
	}
	set, keys := h.set()
	last := h.header(h.height+1, set)
	h.add(t, &signed, &last, set, keys)
	h.all = h.all[:replaced]
	for _, kept := range chainproof.Shorten(founders, signed) {
		for i := range h.all {
			if h.all[i].Header.Height == uint64(kept.Height) {
				h.whole = append(h.whole, h.all[i])
				h.links = append(h.links, withVotesOf(h.all[i], kept.Commit))
			}
		}
	}
	return h
}

// withVotesOf returns a copy of link with only the votes that are present in commit.
func withVotesOf(link wire.ProofLink, commit *types.Commit) wire.ProofLink {
	link.Validators = slices.Clone(link.Validators)
	for i, s := range commit.Signatures {
		if s.BlockIDFlag == types.BlockIDFlagAbsent {
			v := &link.Validators[i]
			v.Vote = "missing"
			v.Time = ""
			v.Signature = wire.Bytes{}
		}
	}
	return link
}

// add signs a header with a validator set, and appends it to the history.
func (h *history) add(t testing.TB, signed *[]*types.LightBlock, header *types.Header, set *types.ValidatorSet, keys map[string]ed25519.PrivKey) {
	t.Helper()
	var votes wire.ReceiptProof
	h.sign(t, &votes, header, set, keys)
	commit := &types.Commit{Height: header.Height}
	for i, v := range votes.Validators {
		s := types.CommitSig{BlockIDFlag: types.BlockIDFlagAbsent}
		if v.Vote == "signed" {
			s = types.CommitSig{BlockIDFlag: types.BlockIDFlagCommit, ValidatorAddress: set.Validators[i].Address}
		}
		commit.Signatures = append(commit.Signatures, s)
	}
	*signed = append(*signed, &types.LightBlock{SignedHeader: &types.SignedHeader{Header: header, Commit: commit}, ValidatorSet: set})
	h.all = append(h.all, wire.ProofLink{Header: written(header), Commit: votes.Commit, Validators: votes.Validators})
}

func (h *history) full(t testing.TB, at int) *wire.FullReceiptProof {
	t.Helper()
	return &wire.FullReceiptProof{
		Format:  wire.FullReceiptProofFormat,
		Genesis: h.genesis,
		Links:   append([]wire.ProofLink{}, h.links...),
		Receipt: *h.prove(t, at),
	}
}

// everyEvent returns one event of each type.
func everyEvent(t testing.TB) (out []ledger.Event) {
	key := "0x" + strings.Repeat("5a", 32)
	for _, kind := range ledger.EventTypes() {
		e := ledger.Event{
			Type:      kind,
			Account:   crypto.Address{0xab},
			From:      crypto.Address{0xcd, 1},
			To:        crypto.Address{0xef, 2},
			Asset:     crypto.Address{0xfa, 3},
			Amount:    ledger.NewAmount(1 << 63),
			Reference: "é <&> \"\\ \ufffd",
			Symbol:    "EUR",
			Name:      "a name",
			Decimals:  2,
			Flags:     5,
			Other:     crypto.Address{0xdc, 4},
			Number:    2,
			Until:     1 << 40,
			Hash:      crypto.Hash{5},
			Nodes:     strings.Repeat("0b", 20),
		}
		switch kind {
		case ledger.EventAuthorityChanged, ledger.EventRecoveryStarted:
			e.Keys = "0x00000000000000000000000000000000000000aa=2"
		case ledger.EventMemberAdmitted, ledger.EventValidatorKeyChanged:
			e.Keys = key
		case ledger.EventAllowanceGranted, ledger.EventAllowanceUsed, ledger.EventAllowanceEnded:
			e.Name = string(ledger.PurposePay)
			e.Symbol = string(ledger.AllowanceRevoked)
			e.Keys = "0x00000000000000000000000000000000000000aa"
			e.Decimals = 1
			e.Flags = 0
			e.Spent = ledger.NewAmount(6)
			e.Remaining = ledger.NewAmount(1<<63 - 6)
		case ledger.EventRecoveryEnded:
			e.Symbol = string(ledger.RecoveryCompleted)
		}
		plain, ok := ledger.ParseEvent(kind.Name(), e.Attributes())
		if !ok {
			e.Reference = "no line"
			if plain, ok = ledger.ParseEvent(kind.Name(), e.Attributes()); !ok {
				t.Fatalf("the ledger does not read %+v", e)
			}
		}
		out = append(out, plain)
	}
	return out
}

// conversionOf returns the events that replace a transfer event if its payee has chosen another bank.
func conversionOf(e ledger.Event) []ledger.Event {
	reserveAsset, target := crypto.Address{0xaa, 1}, crypto.Address{0xbb, 2}
	payerBank, payeeBank := crypto.Address{0xcc, 3}, crypto.Address{0xdd, 4}
	return []ledger.Event{
		{Type: ledger.EventPaidOut, From: e.From, Account: e.To, Asset: e.Asset, Amount: e.Amount, Reference: e.Reference},
		{Type: ledger.EventReservesMoved, From: payerBank, To: payeeBank, Asset: reserveAsset, Amount: e.Amount, Other: e.From, Account: e.To},
		{Type: ledger.EventPaidIn, Account: e.From, To: e.To, Asset: target, Amount: e.Amount, Reference: e.Reference},
	}
}

// vector describes a test proof for other implementations, and its expected result.
type vector struct {
	File    string `json:"file"`
	Genesis string `json:"genesisHash"`
	Proves  string `json:"proves"` // the transaction's hash, or empty if the proof must be rejected
	What    string `json:"what"`
}

// vectors returns all test vectors and their proofs.
func vectors(t testing.TB) (list []vector, proofs []*wire.FullReceiptProof) {
	add := func(h *history, file, what string, valid bool, p *wire.FullReceiptProof) {
		v := vector{File: file + ".json", Genesis: fmt.Sprintf("%x", h.hash()), What: what}
		if valid {
			v.Proves = p.Receipt.Hash.String()
		}
		list, proofs = append(list, v), append(proofs, p)
	}
	ten := newHistory(t, 4, 40)
	add(ten, "ten-sets", "four validators, replaced wholly ten times", true, ten.full(t, 0))
	voted := ten.full(t, 0)
	voted.Links = ten.whole
	add(ten, "all-votes", "the same with votes that need not be there, as earlier releases give it", true, voted)
	young := newHistory(t, 4, 0)
	young.results[0].Events = everyEvent(t)
	add(young, "events", "every type of event, signed by the founders", true, young.full(t, 0))
	add(young, "refused", "a transaction that was refused", true, young.full(t, 2))
	young.ethereumValue(t, 1)
	value := young.full(t, 1)
	value.Receipt.Network.Settlement = &wire.ProofSettlement{Asset: young.network.Settlement, Decimals: young.network.SettlementDecimals}
	add(young, "value", "plain Ethereum value", true, value)

	without := young.full(t, 1)
	add(young, "no-settlement", "plain Ethereum value without the settlement asset", false, without)
	more := young.full(t, 2)
	more.Receipt.Network.Settlement = value.Receipt.Network.Settlement
	add(young, "superfluous-settlement", "the settlement asset with what moves no plain value", false, more)
	young.txs[1], young.results[1] = []byte{0x99}, ledger.TxResult{Code: ledger.CodeMalformed}
	unreadable := young.full(t, 1)
	add(young, "network-of-unreadable", "bytes that are no transaction, with a network", false, unreadable)
	nothing := young.full(t, 1)
	nothing.Receipt.Network = nil
	add(young, "unreadable", "bytes that are no transaction", true, nothing)

	banks := newHistory(t, 4, 0)
	banks.results[0].Events = conversionOf(banks.results[0].Events[0])
	banks.results[2].Code = ledger.CodeBankCannotSettle
	add(banks, "conversion", "a payment that converted between two deposit assets", true, banks.full(t, 0))
	add(banks, "bank-cannot-settle", "a payment that the payer's bank could not settle", true, banks.full(t, 2))
	redirected := banks.full(t, 0)
	redirected.Receipt.Events[2].To = crypto.Address{0xee}
	add(banks, "conversion-to-other-payee", "a conversion whose paidIn event was changed", false, redirected)

	odd := newHistory(t, 4, 0)
	odd.oddly = true
	add(odd, "odd-votes", "votes of the years 1 and 9999, and one whose signature only ZIP 215 takes", true, odd.full(t, 0))

	some := newHistory(t, 4, 2)
	some.missing = 1
	add(some, "one-link", "one link, and a validator that did not vote", true, some.full(t, 0))
	cut := some.full(t, 0)
	cut.Links = cut.Links[:0]
	add(some, "no-link", "the link to other validators is left out", false, cut)
	add(some, "other-genesis", "of a network with another genesis document", false, newHistory(t, 3, 0).full(t, 0))
	few := newHistory(t, 4, 2)
	few.missing = 2
	add(few, "few-votes", "half of the validators signed", false, few.full(t, 0))
	return list, proofs
}

// ethereumValue replaces a transaction with a plain Ethereum value transfer.
func (c *chain) ethereumValue(t testing.TB, at int) {
	t.Helper()
	key, err := ethcrypto.HexToECDSA("ac0974bec39a17e36ba4a6b4d238ff944bacb478cbed5efcae784d7bf4f2ff80")
	if err != nil {
		t.Fatal(err)
	}
	to := common.Address{1}
	signed, err := ethtypes.SignNewTx(key,
		ethtypes.LatestSignerForChainID(new(big.Int).SetUint64(c.network.ChainID)), &ethtypes.LegacyTx{
			Nonce:    1,
			To:       &to,
			Value:    big.NewInt(1e16),
			Gas:      21000,
			GasPrice: big.NewInt(1),
		})
	if err != nil {
		t.Fatal(err)
	}
	if c.txs[at], err = signed.MarshalBinary(); err != nil {
		t.Fatal(err)
	}
	tx, code := ledger.Decode(c.network, c.txs[at])
	if tx.RecoverSigners(); code != ledger.Applied {
		t.Fatal(code)
	}
	c.results[at] = ledger.TxResult{BodyHash: tx.BodyHash}
}

// The proofs in testdata match the generated ones, and are accepted or rejected as vectors.json specifies. Other
// implementations use them too.
func TestFullProofVectorsAreUpToDateAndVerifyAsSpecified(t *testing.T) {
	const dir = "testdata/full"
	list, proofs := vectors(t)
	files := map[string][]byte{}
	text, err := json.MarshalIndent(list, "", "  ")
	if err != nil {
		t.Fatal(err)
	}
	files["vectors.json"] = append(text, '\n')
	for i, v := range list {
		data := append(mustJSON(t, proofs[i]), '\n')
		files[v.File] = data
		p, err := proof.ReadFull(data)
		if err != nil {
			t.Fatalf("%s: %v", v.File, err)
		}
		hash, err := crypto.ParseHash("0x" + v.Genesis)
		if err != nil {
			t.Fatal(err)
		}
		got, err := proof.VerifyFull(p, hash)
		if (err == nil) != (v.Proves != "") || err == nil && (got.Hash.String() != v.Proves || !got.Trusted.Followed) {
			t.Errorf("%s (%s): %+v, %v", v.File, v.What, got, err)
		}
		t.Logf("%s: %d bytes, %d links, %v", v.File, len(data), len(p.Links), err)
	}
	for name, data := range files {
		path := filepath.Join(dir, name)
		if *update {
			if err := errors.Join(os.MkdirAll(dir, 0o755), os.WriteFile(path, data, 0o644)); err != nil {
				t.Fatal(err)
			}
		}
		if kept, err := os.ReadFile(path); err != nil || !bytes.Equal(kept, data) {
			t.Errorf("%s is another one (-update writes it anew): %v", path, err)
		}
	}
}

// A full proof becomes invalid if a signed header in its Links field is changed, removed or moved.
func TestTamperingWithASignedHeaderInvalidatesAFullProof(t *testing.T) {
	h := newHistory(t, 3, 2)
	p, hash := h.full(t, 0), h.hash()
	if _, err := proof.VerifyFull(p, hash); err != nil || len(p.Links) != 2 {
		t.Fatalf("%d links: %v", len(p.Links), err)
	}
	tried := 0
	changes(reflect.ValueOf(&p.Links[0]).Elem(), "links[0]", func(path string) {
		tried++
		if _, err := proof.VerifyFull(p, hash); err == nil {
			t.Errorf("%s: taken", path)
		}
	})
	first := p.Links[0]
	p.Links = p.Links[1:]
	if _, err := proof.VerifyFull(p, hash); err == nil {
		t.Error("taken without the first link")
	}
	p.Links = append(p.Links, first)
	if _, err := proof.VerifyFull(p, hash); err == nil || tried < 500 {
		t.Errorf("%d changes; in another order: %v", tried, err)
	}
}

func TestReadersOfReceiptProofsAndFullProofsRejectEachOthersFormat(t *testing.T) {
	h := newHistory(t, 4, 0)
	full, short := mustJSON(t, h.full(t, 0)), mustJSON(t, h.prove(t, 0))
	if _, err := proof.Read(full); err == nil || !strings.Contains(err.Error(), wire.FullReceiptProofFormat) {
		t.Errorf("a full one: %v", err)
	}
	if _, err := proof.ReadFull(short); err == nil || proof.IsFull(short) || !proof.IsFull(full) {
		t.Errorf("a short one: %v", err)
	}
}

// A full proof stays below 200 kB after a set of 16 validators has been completely replaced ten times.
func TestFullProofIsSmallAfterTenValidatorSetReplacements(t *testing.T) {
	h := newHistory(t, 16, 160)
	data := mustJSON(t, h.full(t, 0))
	p, err := proof.ReadFull(data)
	if err == nil {
		_, err = proof.VerifyFull(p, h.hash())
	}
	if t.Logf("%d bytes, %d links", len(data), len(h.links)); err != nil || len(data) >= 200_000 {
		t.Errorf("%d bytes: %v", len(data), err)
	}
}

// A reformatted file is recognised as a full proof, so that the error can explain the problem.
func TestFullProofFileMayUseCRLFButMustNotBeReformatted(t *testing.T) {
	data := mustJSON(t, newHistory(t, 4, 0).full(t, 0))
	if _, err := proof.ReadFull(append(slices.Clone(data), "\r\n"...)); err != nil {
		t.Error(err)
	}
	var indented bytes.Buffer
	if err := json.Indent(&indented, data, "", "  "); err != nil {
		t.Fatal(err)
	}
	if _, err := proof.ReadFull(indented.Bytes()); err == nil || !proof.IsFull(indented.Bytes()) || !strings.Contains(err.Error(), "reformatted by a tool") {
		t.Errorf("indented: %v", err)
	}
	for _, end := range []string{"\r", " ", "\n\n", "\r\r\n"} {
		if _, err := proof.ReadFull(append(slices.Clone(data), end...)); err == nil {
			t.Errorf("taken with %q at the end", end)
		}
	}
}

// Each file is padded with many tiny list items. Reading it must fail, and allocate at most about 20 times the file's
// size.
func TestMalformedProofIsRejectedWithBoundedMemoryUse(t *testing.T) {
	const length = 1 << 20
	full := string(mustJSON(t, newHistory(t, 4, 2).full(t, 0)))
	short := string(mustJSON(t, newChain(t, 1).prove(t, 0)))
	for name, c := range map[string]struct{ text, at, item string }{
		"links of nothing":                 {full, `"links":[`, `{}`},
		"links that are numbers":           {full, `"links":[`, `1`},
		"links of one field":               {full, `"links":[`, `{"header":{"height":1},"commit":{}}`},
		"validators of nothing":            {full, `"validators":[`, `{}`},
		"validators that are null":         {short, `"validators":[`, `null`},
		"validators with little":           {short, `"validators":[`, `{"power":1,"vote":"missing"        }`},
		"steps of nothing":                 {short, `"transactionPath":[`, `{}`},
		"events of nothing":                {short, `"events":[`, `{}`},
		"lists in lists":                   {short, `"events":[`, `[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[`},
		"lists where there should be none": {short, `"raw":`, `[[],[],[],[],[],[]]`},
	} {
		place := strings.Index(c.text, c.at) + len(c.at)
		item := []byte(c.item + ",")
		file := slices.Concat([]byte(c.text[:place]), bytes.Repeat(item, length/len(item)), []byte(c.text[place:]))
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		var err error
		if proof.IsFull(file) {
			_, err = proof.ReadFull(file)
		} else {
			_, err = proof.Read(file)
		}
		runtime.ReadMemStats(&after)
		used := (after.TotalAlloc - before.TotalAlloc) / length
		if err == nil || used > 20 {
			t.Errorf("%s: %d times its length: %v", name, used, err)
		}
	}
}

// BenchmarkTenSets verifies a full proof of a chain whose validator set was completely replaced ten times.
func BenchmarkTenSets(b *testing.B) {
	for _, validators := range []int{4, 7, 16} {
		h := newHistory(b, validators, 10*validators)
		data, hash := mustJSON(b, h.full(b, 0)), h.hash()
		b.Run(fmt.Sprintf("%d-validators", validators), func(b *testing.B) {
			for b.Loop() {
				p, err := proof.ReadFull(data)
				if err == nil {
					_, err = proof.VerifyFull(p, hash)
				}
				if err != nil {
					b.Fatal(err)
				}
			}
			b.ReportMetric(float64(len(data)), "bytes")
			b.ReportMetric(float64(len(h.links)), "links")
		})
	}
}
