//go:build long

package network

import (
	"bytes"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/tallystick/tallystick/node/setup/nodehome"

	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"
	cosmosdb "github.com/cosmos/cosmos-db"
	"github.com/cosmos/gogoproto/proto"

	"github.com/tallystick/tallystick/crypto/keystore"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/ledgertest"
	"github.com/tallystick/tallystick/rpc/wire"
)

// A member rotates its consensus key, following `tally member rotate-key --help`. The validator set changes two
// blocks after the transaction. From then on, only the new key proposes and signs.
func TestConsensusKeyRotationTakesEffectAfterTwoBlocks(t *testing.T) {
	t.Parallel()
	n := New(t, 4, Options{Config: slowBlocks})
	n.StartAll()
	load := n.StartLoad(LoadOptions{})
	load.WaitReceipts(20)
	const who = 2
	old, keys := n.consensusAddress(who), n.keysOf(who)
	receipt, fresh := n.rotateKey(who, old, keys)
	n.waitNewKey(fresh, receipt)

	// A second rotation within the cooldown is rejected.
	another := nodehome.Dir(filepath.Join(t.TempDir(), "another"))
	n.tally(0, "init", "--home", string(another))
	out := n.tally(7, "member", "rotate-key", "--key-file", another.ValidatorKeyFile(), "--keys", keys, "--yes", "--rpc", n.RPC(0).url)
	for _, want := range []string{
		"the member changed its consensus key too recently; the key was last rotated at 20",
		"can be rotated again from 20",
		"keyRotationCooldown is 86400 seconds",
	} {
		if !strings.Contains(out, want) {
			t.Errorf("the refusal does not say %q: %s", want, out)
		}
	}
	load.Stop()
	load.Verify(n.All()...)
	top := n.SameChain(n.All()...)
	n.Stop(0)
	n.handedOver(0, receipt.Height+2, top, old, fresh)
}

// rotateKey gives a validator another key, by the steps of `tally member rotate-key --help`, and
// returns the receipt and the new key's address.
func (n *Network) rotateKey(who int, old []byte, keys string) (receipt wire.Receipt, fresh []byte) {
	n.t.Helper()
	next := nodehome.Dir(filepath.Join(n.t.TempDir(), "next"))
	n.tally(0, "init", "--home", string(next))
	identity, err := nodehome.ReadIdentity(next)
	if err != nil {
		n.t.Fatal(err)
	}
	if fresh, err = hex.DecodeString(identity.ValidatorAddress); err != nil {
		n.t.Fatal(err)
	}
	receipt = n.announceKey(old, fresh, keys, "--key-file", next.ValidatorKeyFile())
	n.Stop(who)
	key, err := os.ReadFile(next.ValidatorKeyFile())
	if err != nil {
		n.t.Fatal(err)
	}
	write(n.t, n.Home(who).ValidatorKeyFile(), string(key))
	n.Start(who)
	n.WaitCaughtUp(who)
	return receipt, fresh
}

// announceKey registers a new consensus key on the ledger with --proof or --key-file, and waits until that key is in
// the validator set.
func (n *Network) announceKey(old, fresh []byte, keys string, key ...string) (receipt wire.Receipt) {
	n.t.Helper()
	command := append([]string{"member", "rotate-key", "--keys", keys, "--yes", "--rpc", n.RPC(0).url, "--timeout", "1h", "--json"}, key...)
	out := n.tally(0, command...)
	if err := json.Unmarshal([]byte(out), &receipt); err != nil || receipt.Code != uint32(ledger.Applied) {
		n.t.Fatalf("%v: %s", err, out)
	}
	n.Until("the new key is a validator's, and the old one is not", func() error {
		if validators := n.validatorSet(0); validators[string(fresh)] == nil || validators[string(old)] != nil {
			return fmt.Errorf("%d validators, among them the new key: %v", len(validators), validators[string(fresh)] != nil)
		}
		return nil
	})
	return receipt
}

// waitNewKey waits until a newly registered consensus key has proposed and signed a block.
func (n *Network) waitNewKey(fresh []byte, announced wire.Receipt) {
	n.t.Helper()
	n.Until("the new key proposes and signs blocks", func() error {
		if v := n.validatorSet(0)[string(fresh)]; v == nil || v.Signed == 0 {
			return errors.New("it has signed none")
		}
		if !n.proposed(fresh, announced.Height, n.WaitHeight(0, announced.Height).Height) {
			return errors.New("it has proposed none")
		}
		return nil
	})
}

// keysOf is a directory with the admin key of validator i's member.
func (n *Network) keysOf(i int) string {
	n.t.Helper()
	dir := filepath.Join(n.t.TempDir(), "keys")
	if err := os.Mkdir(dir, 0o700); err != nil {
		n.t.Fatal(err)
	}
	if _, err := keystore.Store(dir, ledgertest.Key(n.validators[i].name()), passphrase, true); err != nil {
		n.t.Fatal(err)
	}
	return dir
}

// consensusAddress returns the original consensus address of validator i.
func (n *Network) consensusAddress(i int) []byte {
	n.t.Helper()
	address, err := hex.DecodeString(n.Identity(i).ValidatorAddress)
	if err != nil {
		n.t.Fatal(err)
	}
	return address
}

// validatorSet returns the next block's validators as validator i reports them, by consensus address.
func (n *Network) validatorSet(i int) map[string]*wire.Validator {
	n.t.Helper()
	var answer wire.Validators
	n.Read(i, &answer, Ask("ledger_listValidators"))
	set := map[string]*wire.Validator{}
	for _, v := range answer.Items {
		set[string(v.ConsensusAddress)] = &v
	}
	return set
}

// proposed reports whether a validator proposed a block between the heights `from` and `to`.
func (n *Network) proposed(address []byte, from, to uint64) bool {
	n.t.Helper()
	for _, raw := range n.Blocks(0, from, to) {
		var b wire.Block
		if err := json.Unmarshal(raw, &b); err != nil {
			n.t.Fatal(err)
		}
		if bytes.Equal(b.Proposer, address) {
			return true
		}
	}
	return false
}

// handedOver checks a key rotation in the block store of the stopped validator i. Up to height `to`, the validator
// set must change only at `from`. Only the old key may sign and propose before that height, and only the new key
// afterwards.
func (n *Network) handedOver(i int, from, to uint64, before, after []byte) {
	n.t.Helper()
	db, err := cosmosdb.NewPebbleDB("blockstore", n.Home(i).DataDir(), nil)
	if err != nil {
		n.t.Fatal(err)
	}
	defer db.Close()
	var validators []byte
	signed := map[string]uint64{}
	for height := uint64(1); height <= to; height++ {
		var meta cmtproto.BlockMeta
		n.stored(db, fmt.Sprint("H:", height), &meta)
		if changed := validators != nil && !bytes.Equal(validators, meta.Header.ValidatorsHash); changed != (height == from) {
			n.t.Errorf("block %d: the set of validators changes: %v; it must at block %d", height, changed, from)
		}
		validators = meta.Header.ValidatorsHash
		signers := [][]byte{meta.Header.ProposerAddress}
		if height < to { // a block's commit is stored only with the next block
			var commit cmtproto.Commit
			n.stored(db, fmt.Sprint("C:", height), &commit)
			for _, s := range commit.Signatures {
				signers = append(signers, s.ValidatorAddress)
			}
		}
		for _, s := range signers {
			signed[string(s)]++
			if wrong := map[bool][]byte{true: after, false: before}[height < from]; bytes.Equal(s, wrong) {
				n.t.Errorf("block %d, of which %d is the first by the new key, has a signature of %x", height, from, s)
			}
		}
	}
	if signed[string(before)] == 0 || signed[string(after)] == 0 {
		n.t.Errorf("the old key has signed %d times, the new one %d times", signed[string(before)], signed[string(after)])
	}
}

// stored decodes the protobuf value of a key in CometBFT's block store into m.
func (n *Network) stored(db cosmosdb.DB, key string, m proto.Message) {
	n.t.Helper()
	raw, err := db.Get([]byte(key))
	if err == nil && raw == nil {
		err = errors.New("there is none")
	}
	if err == nil {
		err = proto.Unmarshal(raw, m)
	}
	if err != nil {
		n.t.Fatalf("%s of the block store: %v", key, err)
	}
}
