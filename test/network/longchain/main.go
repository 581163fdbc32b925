// Command longchain extends the chain of a stopped test network without consensus, which would take hours. The blocks are
// signed, executed and stored as usual. The node indexes their receipts when it next starts.
//
//	longchain -height 98000 -accounts 100000 -payer NAME HOME [OTHER_HOME…]
//	longchain -height 3000 -accounts 3000 -payer NAME -change-validators 400 -upgrade 1500 HOME OTHER_HOME…
//
// It writes the blocks to the first home, which must have been started once. The consensus keys of all the homes sign them,
// and must have more than two thirds of the voting power. scripts/rehearse compiles this file against the latest release, so it
// can use only that release's API.
package main

import (
	"bytes"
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
	changes  = flag.Int64("change-validators", 0, "the number of blocks between proposals that remove or restore the voting power of the last home")
	upgrade  = flag.Int64("upgrade", 0, "the first height with the latest protocol version")
)

func main() {
	if flag.Parse(); flag.NArg() == 0 {
		log.Fatal("usage: longchain -height N [-accounts N -payer NAME] [-change-validators N] [-upgrade N] HOME [OTHER_HOME…]")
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
	document := must(genesis.Read(home.GenesisFile()))
	network, key := must(document.Ledger.Build()).Network, ledgertest.Key(*payer)
	members := newCouncil(network, document.Ledger.Members)

	state := must(chain.States.Load())
	commit, created := chain.LoadSeenCommit(state.LastBlockHeight), int64(0)
	if state.LastBlockHeight == 0 { // the ledger stores its initial state only with the first block
		must(application.InitGenesis(document.Doc, document.Founders()))
		commit = &types.Commit{}
	}
	for height := state.LastBlockHeight + 1; height <= *top; height++ {
		txs := members.govern(committed.Latest(), height)
		for ; created < *accounts*height / *top; created++ {
			txs = append(txs, openAccount(network, key, created))
		}
		block := must(state.MakeBlock(height, txs, commit, nil, state.Validators.GetProposer().Address))
		parts := must(block.MakePartSet(types.BlockPartSizeBytes))
		commit = signers.commit(state, types.BlockID{Hash: block.Hash(), PartSetHeader: parts.Header()})
		chain.SaveBlock(block, parts, commit)
		state = must(executor.ApplyVerifiedBlock(state, commit.BlockID, block))
		for _, result := range must(chain.States.LoadLastFinalizeBlockResponse(height)).TxResults {
			if result.Code != 0 {
				log.Fatalf("block %d: a transaction was rejected: %s", height, ledger.Code(result.Code))
			}
		}
	}
}

// openAccount returns the payment to account i, whose address begins the SHA-256 hash of that decimal number.
func openAccount(network *ledger.Network, key *crypto.PrivateKey, i int64) types.Tx {
	hash, from := sha256.Sum256(fmt.Append(nil, i)), key.Address()
	return sign(network, key, ledger.Nonce(i), &ledger.Transfer{Legs: []ledger.Leg{{
		From: from, To: crypto.Address(hash[:]), Asset: network.Settlement, Amount: ledger.NewAmount(uint64(i + 1)),
		Reference: fmt.Sprint("opening ", i),
	}}})
}

func sign(network *ledger.Network, key *crypto.PrivateKey, nonce ledger.Nonce, op ledger.Operation) types.Tx {
	body := &ledger.Body{Sender: key.Address(), Nonce: nonce, Op: op}
	signature := ledger.Signature{Scheme: ledger.SchemeBodyHash, Signature: key.Sign(network.BodyHash(body))}
	return ledger.EncodeNative(network, body, []ledger.Signature{signature})
}

// council proposes and approves the upgrade and the changes of validators. Each founder's admin key must be the ledgertest key
// of its name, and must have spent no nonce.
type council struct {
	network  *ledger.Network
	founders []ledger.GenesisMember
	changing ledger.GenesisMember // the founder that leaves and rejoins the validators
	nonces   map[string]ledger.Nonce
	voted    int // the number of founders that have voted for the latest proposal
}

func newCouncil(network *ledger.Network, founders []ledger.GenesisMember) *council {
	c := &council{network: network, founders: founders, nonces: map[string]ledger.Nonce{}}
	key := must(nodehome.ReadValidatorKey(nodehome.Dir(flag.Arg(flag.NArg() - 1)))).PubKey.Bytes()
	for _, founder := range founders {
		if bytes.Equal(founder.ConsensusKey[:], key) {
			c.changing = founder
		}
	}
	return c
}

// govern returns the next vote or proposal, if one is due at a height.
func (c *council) govern(state ledger.Reader, height int64) types.Txs {
	switch open := must(ledger.ReadOpenProposals(state)); {
	case c.voted > 0 && len(open) > 0:
		return c.send(&ledger.CastVote{Proposal: uint64(open[0]), Choice: ledger.ChoiceYes})
	case *upgrade > 0 && len(c.nonces) == 0:
		return c.propose(&ledger.ScheduleUpgradeAction{Version: ledger.Protocol, Height: uint64(*upgrade), Name: "latest"})
	case *changes > 0 && height%*changes == 0 && height+*changes <= *top:
		action := &ledger.SetPowerAction{Member: c.changing.Admin}
		if height%(2**changes) == 0 {
			action.Power = c.changing.Power
		}
		return c.propose(action)
	}
	return nil
}

func (c *council) propose(action ledger.Action) types.Txs {
	c.voted = 0
	return c.send(&ledger.Propose{Actions: ledger.ActionList{action}, VotingPeriod: 3600})
}

// send signs a proposal or a vote as the next founder.
func (c *council) send(op ledger.Operation) types.Txs {
	name := c.founders[c.voted].Name
	nonce := c.nonces[name]
	c.voted++
	c.nonces[name]++
	return types.Txs{sign(c.network, ledgertest.Key(name), nonce, op)}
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
