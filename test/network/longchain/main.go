// Command longchain extends the chain of a stopped test network without consensus, which would take hours. The blocks are
// signed, executed and stored as usual. The node indexes their receipts when it next starts.
//
//	longchain -height 98000 -accounts 100000 -payer NAME HOME [OTHER_HOME…]
//
// It writes the blocks to the first home. The consensus keys of all the homes sign them, and must have more than two thirds
// of the voting power. scripts/rehearse compiles this file against the latest release, so it can use only that release's API.
package main

import (
	"crypto/sha256"
	"flag"
	"fmt"
	"log"
	"log/slog"
	"path/filepath"
	"time"

	cometlog "github.com/cometbft/cometbft/libs/log"
	"github.com/cometbft/cometbft/mempool"
	"github.com/cometbft/cometbft/privval"
	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"
	"github.com/cometbft/cometbft/proxy"
	sm "github.com/cometbft/cometbft/state"
	"github.com/cometbft/cometbft/types"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/tallystick/tallystick/app"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/ledgertest"
	"github.com/tallystick/tallystick/ledger/store"
	"github.com/tallystick/tallystick/node/comet/chaindb"
	"github.com/tallystick/tallystick/node/setup/genesis"
	"github.com/tallystick/tallystick/node/setup/nodehome"
)

var (
	top      = flag.Int64("height", 0, "the height of the last block")
	accounts = flag.Int64("accounts", 0, "the number of accounts to create by payments, spread over the new blocks")
	payer    = flag.String("payer", "", "the ledgertest name of the account that pays them, which must have spent no nonce")
)

func main() {
	if flag.Parse(); flag.NArg() == 0 {
		log.Fatal("usage: longchain -height N [-accounts N -payer NAME] HOME [OTHER_HOME…]")
	}
	home, signers := nodehome.Dir(flag.Arg(0)), readSigners(flag.Args())
	databases := &chaindb.Databases{Dir: home.DataDir()}
	defer databases.Close()
	chain, committed := must(databases.Chain()), must(store.Open(filepath.Join(home.DataDir(), "ledger"), store.Options{}))
	defer committed.Close()
	application := must(app.New(committed, app.Options{Logger: slog.New(slog.DiscardHandler), Metrics: prometheus.NewRegistry()}))
	defer application.Close()
	connection := proxy.NewAppConnConsensus(must(application.NewABCIClient()), proxy.NopMetrics())
	executor := sm.NewBlockExecutor(quickStates{chain.States}, cometlog.NewNopLogger(), connection,
		&mempool.NopMempool{}, sm.EmptyEvidencePool{}, chain.BlockStore)
	network, key := must(must(genesis.Read(home.GenesisFile())).Ledger.Build()).Network, ledgertest.Key(*payer)

	state := must(chain.States.Load())
	commit, created := chain.LoadSeenCommit(state.LastBlockHeight), int64(0)
	for height := state.LastBlockHeight + 1; height <= *top; height++ {
		var txs types.Txs
		for ; created < *accounts*height / *top; created++ {
			txs = append(txs, openAccount(network, key, created))
		}
		block := must(state.MakeBlock(height, txs, commit, nil, state.Validators.GetProposer().Address))
		parts := must(block.MakePartSet(types.BlockPartSizeBytes))
		commit = signers.commit(state, types.BlockID{Hash: block.Hash(), PartSetHeader: parts.Header()})
		chain.SaveBlock(block, parts, commit)
		state = must(executor.ApplyVerifiedBlock(state, commit.BlockID, block))
	}
}

// openAccount returns the payment to account i, whose address begins the SHA-256 hash of that decimal number.
func openAccount(network *ledger.Network, key *crypto.PrivateKey, i int64) types.Tx {
	hash, from := sha256.Sum256(fmt.Append(nil, i)), key.Address()
	body := &ledger.Body{Sender: from, Nonce: ledger.Nonce(i), Op: &ledger.Transfer{Legs: []ledger.Leg{{
		From: from, To: crypto.Address(hash[:]), Asset: network.Settlement, Amount: ledger.NewAmount(uint64(i + 1)),
		Reference: fmt.Sprint("opening ", i),
	}}}}
	signature := ledger.Signature{Scheme: ledger.SchemeBodyHash, Signature: key.Sign(network.BodyHash(body))}
	return ledger.EncodeNative(network, body, []ledger.Signature{signature})
}

// signers has the validators' keys, by consensus address.
type signers map[string]*privval.FilePV

func readSigners(homes []string) signers {
	all := signers{}
	for _, home := range homes {
		key := must(nodehome.ReadValidatorKey(nodehome.Dir(home)))
		all[string(key.Address)] = privval.NewFilePV(key.PrivKey, "", nodehome.Dir(home).ValidatorStateFile())
	}
	return all
}

// commit signs the block that follows a state. Only the last block updates the last-sign states.
func (s signers) commit(state sm.State, block types.BlockID) *types.Commit {
	commit := &types.Commit{Height: state.LastBlockHeight + 1, BlockID: block}
	for i, validator := range state.Validators.Validators {
		signature := types.NewCommitSigAbsent()
		if file := s[string(validator.Address)]; file != nil {
			var signer types.PrivValidator = file
			if commit.Height < *top {
				signer = types.NewMockPVWithParams(file.Key.PrivKey, false, false)
			}
			signature = must(types.MakeVote(signer, state.ChainID, int32(i), commit.Height, 0, cmtproto.PrecommitType, block, time.Now().UTC())).CommitSig()
		}
		commit.Signatures = append(commit.Signatures, signature)
	}
	return commit
}

// quickStates loads validator sets without repeating the rotations of the proposer.
type quickStates struct{ sm.Store }

func (s quickStates) LoadValidators(height int64) (*types.ValidatorSet, error) {
	return chaindb.LoadValidatorsFast(s.Store, height)
}

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}
