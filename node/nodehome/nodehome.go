// Package nodehome is a node's directory: where each file in it stands (Dir), its keys, and
// whose node it is. What the databases in it hold is for the packages that write them.
package nodehome

import (
	"bytes"
	stded25519 "crypto/ed25519"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/user"
	"path/filepath"

	cometcrypto "github.com/cometbft/cometbft/crypto"
	"github.com/cometbft/cometbft/crypto/ed25519"
	cometjson "github.com/cometbft/cometbft/libs/json"
	"github.com/cometbft/cometbft/p2p"
	"github.com/cometbft/cometbft/privval"

	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/config/atomicfile"
	"github.com/tallystick/tallystick/config/jsonfile"
	"github.com/tallystick/tallystick/config/textfile"
	"github.com/tallystick/tallystick/ledger"
)

// Dir is a node's directory:
//
//	config.toml                     the configuration (package config)
//	genesis.json                    the network's genesis document, the same on every node
//	member.json                     whose node it is, where that is known (Organisation)
//	chain-started                   the network of which the node has had blocks (package node/fork)
//	archives.json                   the directories to which it has archived (package node/archive)
//	keys/node_key.json              who the node is to its peers
//	keys/priv_validator_key.json    its vote in consensus: whoever has it votes in its name.
//	                                Not there where a signer has it (package node/remotesigner)
//	keys/UTC--…                     the organisation's admin key, encrypted; the node does not need it
//	data/priv_validator_state.json  what it last signed, so that it never signs twice
//	data/genesis.sha256             the hash of the genesis document that the chain began with
//	data/priv_validator_hold.json   why it casts no votes, while that is so (package node/signer)
//	data/conflicts/                 evidence of conflicting histories (package node/fork)
//	data/cs.wal/                    CometBFT's log of consensus messages
//	data/{blockstore,state,evidence}.db   CometBFT's databases
//	data/ledger/                    committed state (package ledger/store)
//	data/index/                     the receipt index (package node/index)
//	data/peers.json                 where each peer last answered, for when its name cannot be looked up
//
// Two nodes must never run with the same validator key. A validator that has lost
// what it last signed, or has it from an old copy, holds its votes back until they are
// safe.
type Dir string

// ConfigFile is the node's configuration.
func (h Dir) ConfigFile() string { return filepath.Join(string(h), "config.toml") }

// GenesisFile is the network's genesis document.
func (h Dir) GenesisFile() string { return filepath.Join(string(h), "genesis.json") }

// KeysDir holds the node's two keys.
func (h Dir) KeysDir() string { return filepath.Join(string(h), "keys") }

// OfUser is a place of ours in the user's directory, also where a service or cron has no $HOME.
func OfUser(name string) string {
	home, err := os.UserHomeDir()
	if err != nil {
		if known, err := user.Current(); err == nil {
			home = known.HomeDir
		}
	}
	return filepath.Join(home, ".tallystick", name)
}

// NodeKeyFile is the key that proves who the node is to its peers.
func (h Dir) NodeKeyFile() string { return filepath.Join(h.KeysDir(), "node_key.json") }

// ValidatorKeyFile is the key that signs the node's votes.
func (h Dir) ValidatorKeyFile() string { return filepath.Join(h.KeysDir(), "priv_validator_key.json") }

// DataDir holds everything that grows.
func (h Dir) DataDir() string { return filepath.Join(string(h), "data") }

// ValidatorStateFile says what the validator key signed last.
func (h Dir) ValidatorStateFile() string {
	return filepath.Join(h.DataDir(), "priv_validator_state.json")
}

// ValidatorHoldFile says why the validator holds its votes back, while it does.
func (h Dir) ValidatorHoldFile() string {
	return filepath.Join(h.DataDir(), "priv_validator_hold.json")
}

// GenesisHashFile has the hash of the genesis document that the chain began with, so that
// another one in its place can be told from it.
func (h Dir) GenesisHashFile() string { return filepath.Join(h.DataDir(), "genesis.sha256") }

// StartedFile records that the node has had blocks of a network. It is outside DataDir so
// that it survives the loss of that directory, and outside KeysDir, which may be read-only.
func (h Dir) StartedFile() string { return filepath.Join(string(h), "chain-started") }

// ConflictsDir holds evidence of validly signed conflicting histories.
func (h Dir) ConflictsDir() string { return filepath.Join(h.DataDir(), "conflicts") }

// ConsensusLogFile is the head of CometBFT's write-ahead log.
func (h Dir) ConsensusLogFile() string { return filepath.Join(h.DataDir(), "cs.wal", "wal") }

// AddressBookFile is where CometBFT would keep peers that it discovered.
func (h Dir) AddressBookFile() string { return filepath.Join(h.DataDir(), "addrbook.json") }

// PeersFile is where each peer last answered.
func (h Dir) PeersFile() string { return filepath.Join(h.DataDir(), "peers.json") }

// LedgerDir is the store of committed state.
func (h Dir) LedgerDir() string { return filepath.Join(h.DataDir(), "ledger") }

// WebhooksDir is where each webhook's cursor stands.
func (h Dir) WebhooksDir() string { return filepath.Join(h.DataDir(), "webhooks") }

// IndexDir is the receipt index.
func (h Dir) IndexDir() string { return filepath.Join(h.DataDir(), "index") }

// SnapshotsDir has the snapshots that the node gives to newcomers.
func (h Dir) SnapshotsDir() string { return filepath.Join(h.DataDir(), "snapshots") }

// LinksDir has the signed blocks that lead from one set of validators to the next.
func (h Dir) LinksDir() string { return filepath.Join(h.DataDir(), "links") }

// JoinDir has what a node that joins has fetched, until its data is made of it.
func (h Dir) JoinDir() string { return filepath.Join(h.DataDir(), "join") }

// ArchiveOrderFile asks the node that runs for an archive, and has its answer.
func (h Dir) ArchiveOrderFile() string { return filepath.Join(h.DataDir(), "archive.json") }

// CheckpointDir has what a backup is being made of.
func (h Dir) CheckpointDir() string { return filepath.Join(h.DataDir(), "checkpoint") }

// ExplorerFile is the explorer's index where the configuration names none.
func (h Dir) ExplorerFile() string { return filepath.Join(h.DataDir(), "explorer.db") }

// Identity is what other operators need to know of a node.
type Identity struct {
	// NodeID names the node to its peers: 40 hexadecimal digits. Others write
	// it in p2p.peers, as nodeID@host:port.
	NodeID string `json:"nodeId"`
	// ConsensusKey is the public half of the validator key: ed25519, 32 bytes,
	// in base64. The genesis document names the validators by it.
	ConsensusKey []byte `json:"consensusKey"`
	// ValidatorAddress is CometBFT's address of that key: 40 hexadecimal digits.
	ValidatorAddress string `json:"validatorAddress"`
}

// Init makes the directory home for a new node: its two keys, and its
// configuration, which is c. Where c has a signer, that has the validator key, and none is
// made here. It refuses a directory in which any of them
// already stands, and changes nothing then. The genesis document is put beside
// them by whoever makes the network.
func Init(home Dir, c config.Config) (Identity, error) {
	return initHome(home, c, func() error { return nil })
}

// initHome is Init, with more to make before the configuration, which is last.
func initHome(home Dir, c config.Config, more func() error) (Identity, error) {
	for _, path := range []string{
		home.ConfigFile(), home.MemberFile(), home.NodeKeyFile(), home.ValidatorKeyFile(), home.ValidatorStateFile(),
	} {
		_, err := os.Lstat(path)
		if err == nil {
			return Identity{}, fmt.Errorf("init %s: %s: %w", home, path, fs.ErrExist)
		}
		if !errors.Is(err, fs.ErrNotExist) {
			return Identity{}, fmt.Errorf("init %s: %w", home, err)
		}
	}
	if err := makeHome(home, c, more); err != nil {
		return Identity{}, fmt.Errorf("init %s: %w", home, err)
	}
	return ReadIdentity(home)
}

// makeHome writes the configuration last: what has one is complete.
func makeHome(home Dir, c config.Config, more func() error) error {
	for _, dir := range []string{string(home), home.DataDir(), home.KeysDir()} {
		if err := os.MkdirAll(dir, 0o700); err != nil {
			return err
		}
	}
	key := p2p.NodeKey{PrivKey: ed25519.GenPrivKey()}
	if err := key.SaveAs(home.NodeKeyFile()); err != nil {
		return err
	}
	if err := saveValidator(home, c.Signer.ConsensusKey()); err != nil {
		return err
	}
	if err := more(); err != nil {
		return err
	}
	return config.Write(home.ConfigFile(), c)
}

// saveValidator makes a validator key, or where a signer has it only the record of what it
// signed. CometBFT's privval panics where it cannot write.
func saveValidator(home Dir, elsewhere []byte) (err error) {
	defer func() {
		if r := recover(); r != nil {
			err = fmt.Errorf("write validator key: %v", r)
		}
	}()
	if elsewhere != nil {
		privval.NewFilePV(absentKey{ed25519.PubKey(elsewhere)}, "", home.ValidatorStateFile()).LastSignState.Save()
		return nil
	}
	privval.GenFilePV(home.ValidatorKeyFile(), home.ValidatorStateFile()).Save()
	return nil
}

// ReadIdentity reads the public halves of the keys in home.
func ReadIdentity(home Dir) (Identity, error) {
	node, err := ReadNodeKey(home)
	if err != nil {
		return Identity{}, err
	}
	public, err := readConsensusKey(home)
	if err != nil {
		return Identity{}, err
	}
	return Identity{
		NodeID: string(node.ID()), ConsensusKey: public.Bytes(), ValidatorAddress: public.Address().String(),
	}, nil
}

// readConsensusKey is the public half of the validator key, from its file or, where a signer
// has it, from the configuration.
func readConsensusKey(home Dir) (cometcrypto.PubKey, error) {
	if c, err := config.Load(home.ConfigFile()); err == nil && c.Signer.Listen != "" {
		return ed25519.PubKey(c.Signer.ConsensusKey()), nil
	}
	validator, err := readValidatorKey(home)
	if err != nil {
		return nil, err
	}
	return validator.PrivKey.PubKey(), nil
}

// ReadNodeKey reads the key that proves who the node is.
func ReadNodeKey(home Dir) (*p2p.NodeKey, error) {
	var key p2p.NodeKey
	data, err := os.ReadFile(home.NodeKeyFile())
	if err == nil {
		err = jsonfile.UnmarshalWith(cometjson.Unmarshal, textfile.Plain(data), &key)
	}
	if err == nil {
		err = checkKey(key.PrivKey)
	}
	if err != nil {
		return nil, fmt.Errorf("read node key %s: %w", home.NodeKeyFile(), err)
	}
	return &key, nil
}

// ReadConsensusKey reads the public half of a validator key from its file, which
// need not be in a home.
func ReadConsensusKey(path string) (public ledger.ConsensusKey, err error) {
	key, err := readValidatorFile(path)
	if err != nil {
		return public, err
	}
	return ledger.ConsensusKey(key.PrivKey.PubKey().Bytes()), nil
}

// MovedKeyFile is there once the validator key was moved to another machine, sealed for that
// one: here it signs nothing any more, even where the file of the key came back. A key that took
// its place later does.
func (h Dir) MovedKeyFile() string { return filepath.Join(h.KeysDir(), "moved_key.json") }

// ErrMoved says that a validator key was moved to another machine.
var ErrMoved = errors.New("the validator's key was moved to another machine, and signs nothing here")

// ReadValidatorKey reads the validator key, which must not have been moved away.
func ReadValidatorKey(home Dir) (privval.FilePVKey, error) { return readValidatorKey(home) }

func readValidatorKey(home Dir) (privval.FilePVKey, error) {
	key, err := readValidatorFile(home.ValidatorKeyFile())
	moved, missing := os.ReadFile(home.MovedKeyFile())
	if errors.Is(missing, fs.ErrNotExist) {
		return key, err
	}
	var which struct{ ConsensusKey string }
	if err == nil && json.Unmarshal(moved, &which) == nil && which.ConsensusKey != "" && which.ConsensusKey != fmt.Sprintf("0x%x", key.PrivKey.PubKey().Bytes()) {
		return key, nil
	}
	return privval.FilePVKey{}, fmt.Errorf("%w: see %s", ErrMoved, home.MovedKeyFile())
}

func readValidatorFile(path string) (privval.FilePVKey, error) {
	var key privval.FilePVKey
	data, err := os.ReadFile(path)
	if err == nil {
		err = jsonfile.UnmarshalWith(cometjson.Unmarshal, textfile.Plain(data), &key)
	}
	if err == nil {
		err = checkKey(key.PrivKey)
	}
	if err == nil && key.PubKey != nil && !bytes.Equal(key.PubKey.Bytes(), key.PrivKey.PubKey().Bytes()) {
		err = errors.New("pub_key is not the public half of priv_key")
	}
	if err != nil {
		return key, fmt.Errorf("read validator key %s: %w", path, err)
	}
	return key, nil
}

// checkKey refuses a private key that CometBFT would take and then panic on, or
// sign with so that nobody could verify it.
func checkKey(key cometcrypto.PrivKey) error {
	if key == nil {
		return errors.New("there is no priv_key in it")
	}
	private, ok := key.(ed25519.PrivKey)
	if !ok {
		return fmt.Errorf("priv_key is of type %s, want %s", key.Type(), ed25519.KeyType)
	}
	if len(private) != ed25519.PrivateKeySize {
		return fmt.Errorf("priv_key has %d bytes, want %d", len(private), ed25519.PrivateKeySize)
	}
	if !bytes.Equal(stded25519.NewKeyFromSeed(private[:ed25519.SeedSize]), private) {
		return errors.New("priv_key is damaged: its two halves do not belong together")
	}
	return nil
}

// LoadValidator loads the validator key with what it signed last. CometBFT's own loader
// ends the process where it cannot read a file, and reads none that an editor has marked.
// lost is why there is no record of what was signed: the file is missing, empty or damaged,
// as after a loss of power.
func LoadValidator(home Dir) (validator *privval.FilePV, lost, err error) {
	key, err := readValidatorKey(home)
	if err != nil {
		return nil, nil, err
	}
	return loadRecord(home, key.PrivKey)
}

// LoadRecord is LoadValidator where a signer has the key, whose public half is given: what
// comes back knows what was signed, and signs nothing.
func LoadRecord(home Dir, public []byte) (validator *privval.FilePV, lost, err error) {
	return loadRecord(home, absentKey{ed25519.PubKey(public)})
}

// absentKey stands for a private key that is elsewhere.
type absentKey struct{ public ed25519.PubKey }

func (absentKey) Bytes() []byte                   { return nil }
func (absentKey) Sign([]byte) ([]byte, error)     { return nil, errors.New("the key is elsewhere") }
func (k absentKey) PubKey() cometcrypto.PubKey    { return k.public }
func (absentKey) Equals(cometcrypto.PrivKey) bool { return false }
func (absentKey) Type() string                    { return ed25519.KeyType }

func loadRecord(home Dir, key cometcrypto.PrivKey) (validator *privval.FilePV, lost, err error) {
	path := home.ValidatorStateFile()
	validator = privval.NewFilePV(key, home.ValidatorKeyFile(), path)
	data, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return validator, err, nil
	}
	if err != nil {
		return nil, nil, fmt.Errorf("read validator state: %w", err)
	}
	var record privval.FilePVLastSignState
	if err := jsonfile.UnmarshalWith(cometjson.Unmarshal, textfile.Plain(data), &record); err != nil {
		return validator, fmt.Errorf("%s is damaged: %w", path, err), nil
	}
	last := &validator.LastSignState
	last.Height, last.Round, last.Step = record.Height, record.Round, record.Step
	last.Signature, last.SignBytes = record.Signature, record.SignBytes
	return validator, nil, nil
}

// WriteJSON writes v, indented, to a new file at path and syncs it. mode is the
// file's permission. An existing file is replaced in one step.
func WriteJSON(path string, mode fs.FileMode, v any) error {
	data, err := json.MarshalIndent(v, "", "  ")
	if err != nil {
		return fmt.Errorf("write %s: %w", path, err)
	}
	return atomicfile.WriteFile(path, mode, append(data, '\n'))
}
