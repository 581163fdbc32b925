// Package nodehome defines a node's home directory: the location of each file (Dir), the node's keys,
// and the organisation that owns it. Other packages define the contents of the databases.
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

	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/internal/atomicfile"
	"github.com/tallystick/tallystick/internal/jsonfile"
	"github.com/tallystick/tallystick/internal/textfile"
	"github.com/tallystick/tallystick/ledger"
)

// Dir is a node's directory:
//
//	config.toml                     the configuration (package config)
//	genesis.json                    the network's genesis document, the same on every node
//	predecessor.state               only in a successor network: the state that it continues
//	member.json                     the organisation that owns the node; optional
//	chain-started                   the network whose blocks the node has stored (package node/validator/fork)
//	archives.json                   the directories to which it has archived (package node/storage/archive)
//	last-copy.json                  the latest block in a backup or an archive (package node/storage/datadir)
//	backups.json                    the directories to which it has been backed up (package tools/recovery)
//	keys-required-{rpc,explorer}    present if that server has required API keys (package node/api)
//	access-log/                     the calls made with API keys, unless log.access moves them (package rpc/accesslog)
//	keys/node_key.json              the key that authenticates the node to its peers
//	keys/priv_validator_key.json    the consensus key, which signs the validator's votes;
//	                                absent with a remote signer (package node/validator/remotesigner)
//	keys/UTC--…                     the organisation's admin key, encrypted; the node does not need it
//	data/priv_validator_state.json  the last-sign state, which prevents double-signing
//	data/genesis.sha256             the hash of the genesis document that the chain began with
//	data/priv_validator_lock.json   the validator's lock at the latest slow height (package node/validator/signer)
//	data/priv_validator_hold.json   present while voting is paused (package node/validator/signer)
//	data/priv_validator_lost_blocks.json  present once the node has lost committed blocks (package node/storage/datadir)
//	data/conflicts/                 evidence of conflicting histories (package node/validator/fork)
//	data/cs.wal/                    CometBFT's log of consensus messages
//	data/{blockstore,state,evidence}.db   CometBFT's databases
//	data/ledger/                    committed state (package ledger/store)
//	data/index/                     the receipt index (package node/storage/index)
//	data/peers.json                 each peer's last working address, used if DNS fails
//
// Two nodes must never run with the same consensus key. If the last-sign state is lost or out of date,
// the validator pauses voting until it is safe to resume.
type Dir string

// ConfigFile is the node's configuration.
func (h Dir) ConfigFile() string { return filepath.Join(string(h), "config.toml") }

// GenesisFile is the network's genesis document.
func (h Dir) GenesisFile() string { return filepath.Join(string(h), "genesis.json") }

// KeysDir holds the node key and the consensus key.
func (h Dir) KeysDir() string { return filepath.Join(string(h), "keys") }

// UserPath returns the path of name under ~/.tallystick. It works even if $HOME is unset, as under a
// service manager or cron.
func UserPath(name string) string {
	home, err := os.UserHomeDir()
	if err != nil {
		if known, err := user.Current(); err == nil {
			home = known.HomeDir
		}
	}
	return filepath.Join(home, ".tallystick", name)
}

// NodeKeyFile is the key that authenticates the node to its peers.
func (h Dir) NodeKeyFile() string { return filepath.Join(h.KeysDir(), "node_key.json") }

// ValidatorKeyFile is the key that signs the node's votes.
func (h Dir) ValidatorKeyFile() string { return filepath.Join(h.KeysDir(), "priv_validator_key.json") }

// DataDir holds the node's databases and other runtime state.
func (h Dir) DataDir() string { return filepath.Join(string(h), "data") }

// ValidatorStateFile is the validator's last-sign state.
func (h Dir) ValidatorStateFile() string {
	return filepath.Join(h.DataDir(), "priv_validator_state.json")
}

// ValidatorLockFile is the validator's lock record.
func (h Dir) ValidatorLockFile() string {
	return filepath.Join(h.DataDir(), "priv_validator_lock.json")
}

// ValidatorPauseFile exists while voting is paused, and records the reason.
func (h Dir) ValidatorPauseFile() string {
	return filepath.Join(h.DataDir(), "priv_validator_hold.json")
}

// GenesisHashFile records the hash of the chain's genesis document, so that a replaced document is
// detected.
func (h Dir) GenesisHashFile() string { return filepath.Join(h.DataDir(), "genesis.sha256") }

// GenesisMismatchFile records that the network's first block contradicts this node's genesis document.
func (h Dir) GenesisMismatchFile() string { return filepath.Join(h.DataDir(), "genesis-mismatch") }

// StartedFile records that the node has stored blocks of a network. It is outside DataDir so that it
// survives the loss of that directory, and outside KeysDir, which may be read-only.
func (h Dir) StartedFile() string { return filepath.Join(string(h), "chain-started") }

// KeysRequiredFile records that a server, "rpc" or "explorer", has required API keys. Like StartedFile, it
// survives the loss of DataDir. Backups omit it.
func (h Dir) KeysRequiredFile(server string) string {
	return filepath.Join(string(h), "keys-required-"+server)
}

// ConflictsDir holds evidence of validly signed conflicting histories.
func (h Dir) ConflictsDir() string { return filepath.Join(h.DataDir(), "conflicts") }

// ConsensusLogFile is the head of CometBFT's write-ahead log.
func (h Dir) ConsensusLogFile() string { return filepath.Join(h.DataDir(), "cs.wal", "wal") }

// AddressBookFile is where CometBFT would keep peers that it discovered.
func (h Dir) AddressBookFile() string { return filepath.Join(h.DataDir(), "addrbook.json") }

// PeersFile caches each peer's last working address.
func (h Dir) PeersFile() string { return filepath.Join(h.DataDir(), "peers.json") }

// MempoolFile holds the pending transactions between a clean stop and the next start.
func (h Dir) MempoolFile() string { return filepath.Join(h.DataDir(), "mempool") }

// LedgerDir is the store of committed state.
func (h Dir) LedgerDir() string { return filepath.Join(h.DataDir(), "ledger") }

// WebhooksDir holds each webhook's cursor.
func (h Dir) WebhooksDir() string { return filepath.Join(h.DataDir(), "webhooks") }

// IndexDir is the receipt index.
func (h Dir) IndexDir() string { return filepath.Join(h.DataDir(), "index") }

// SnapshotsDir holds the snapshots that the node serves to joining nodes.
func (h Dir) SnapshotsDir() string { return filepath.Join(h.DataDir(), "snapshots") }

// LinksDir holds the signed blocks that prove each validator set change.
func (h Dir) LinksDir() string { return filepath.Join(h.DataDir(), "links") }

// ScrubFile holds the progress and findings of background verification.
func (h Dir) ScrubFile() string { return filepath.Join(h.DataDir(), "scrub.json") }

// JoinDir holds a joining node's downloads until they are installed.
func (h Dir) JoinDir() string { return filepath.Join(h.DataDir(), "join") }

// CheckpointDir holds the checkpoint that a backup in progress reads.
func (h Dir) CheckpointDir() string { return filepath.Join(h.DataDir(), "checkpoint") }

// ExplorerFile is the explorer's default database.
func (h Dir) ExplorerFile() string { return filepath.Join(h.DataDir(), "explorer.db") }

// Identity is a node's public identity, which other operators need.
type Identity struct {
	// NodeID identifies the node in p2p.peers (nodeID@host:port). It has 40 hexadecimal digits.
	NodeID string `json:"nodeId"`
	// ConsensusKey is the validator's 32-byte Ed25519 public key, which identifies it in the genesis
	// document. It is base64 in JSON.
	ConsensusKey []byte `json:"consensusKey"`
	// ValidatorAddress is CometBFT's address of the consensus key: 40 hexadecimal digits.
	ValidatorAddress string `json:"validatorAddress"`
}

// Init creates a new node's home directory with a node key, a consensus key and the configuration c. If c has a
// remote signer, no consensus key is generated. If any of these files already exists, Init fails without changing
// anything. The genesis document is installed separately.
func Init(home Dir, c config.Config) (Identity, error) {
	return initHome(home, c, func() error { return nil })
}

// initHome is Init with an extra step, which runs before the configuration is written.
func initHome(home Dir, c config.Config, extra func() error) (Identity, error) {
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
	if err := makeHome(home, c, extra); err != nil {
		return Identity{}, fmt.Errorf("init %s: %w", home, err)
	}
	return ReadIdentity(home)
}

// makeHome writes the configuration last, so that its presence marks a complete home.
func makeHome(home Dir, c config.Config, extra func() error) error {
	for _, dir := range []string{string(home), home.DataDir(), home.KeysDir()} {
		if err := atomicfile.MkdirAll(dir, 0o700); err != nil {
			return err
		}
	}
	if err := CreateNodeKey(home); err != nil {
		return err
	}
	var unused unusedState
	if c.Signer.ConsensusKey() == nil { // otherwise a remote signer has the key
		private := ed25519.GenPrivKey()
		key := ValidatorKey{Address: private.PubKey().Address(), PubKey: private.PubKey(), PrivKey: private}
		if err := WriteCometJSON(home.ValidatorKeyFile(), key); err != nil {
			return err
		}
		unused.Address = key.Address.String()
	}
	if err := WriteJSON(home.ValidatorStateFile(), 0o600, unused); err != nil {
		return err
	}
	if err := extra(); err != nil {
		return err
	}
	return config.Write(home.ConfigFile(), c)
}

// CreateNodeKey writes a new key to NodeKeyFile.
func CreateNodeKey(home Dir) error {
	return WriteCometJSON(home.NodeKeyFile(), p2p.NodeKey{PrivKey: ed25519.GenPrivKey()})
}

// WriteCometJSON durably writes a key or a last-sign state in CometBFT's format. The files that CometBFT's own
// functions write may not survive a power loss.
func WriteCometJSON(path string, v any) error {
	data, err := cometjson.MarshalIndent(v, "", "  ")
	if err != nil {
		return fmt.Errorf("write %s: %w", path, err)
	}
	return atomicfile.WriteFile(path, 0o600, data)
}

// ReadIdentity reads the node's public keys.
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

// readConsensusKey reads the public consensus key from the key file, or from the configuration if the
// node has a remote signer.
func readConsensusKey(home Dir) (cometcrypto.PubKey, error) {
	if c, err := config.Load(home.ConfigFile()); err == nil && c.Signer.Listen != "" {
		return ed25519.PubKey(c.Signer.ConsensusKey()), nil
	}
	validator, err := ReadValidatorKey(home)
	if err != nil {
		return nil, err
	}
	return validator.PrivKey.PubKey(), nil
}

// ReadNodeKey reads and validates NodeKeyFile.
func ReadNodeKey(home Dir) (*p2p.NodeKey, error) {
	var key p2p.NodeKey
	data, err := textfile.Read(home.NodeKeyFile(), textfile.MaxBytes)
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

// ReadConsensusKey returns the public key in a validator key file at any path.
func ReadConsensusKey(path string) (public ledger.ConsensusKey, err error) {
	key, err := readValidatorFile(path)
	if err != nil {
		return public, err
	}
	return ledger.ConsensusKey(key.PrivKey.PubKey().Bytes()), nil
}

// MovedKeyFile is an encrypted copy of the consensus key, written when the key is moved to another machine.
// While MovedKeyFile exists, this node does not use the moved key, even if the original key file is restored. A
// different key that is installed later is not affected.
func (h Dir) MovedKeyFile() string { return filepath.Join(h.KeysDir(), "moved_key.json") }

// ErrMoved means that the consensus key was moved to another machine.
var ErrMoved = errors.New("the validator's key was moved to another machine and can no longer be used here")

// ValidatorKey is the content of ValidatorKeyFile, in the format of CometBFT's privval.FilePVKey.
type ValidatorKey struct {
	Address cometcrypto.Address `json:"address"`
	PubKey  cometcrypto.PubKey  `json:"pub_key"`
	PrivKey cometcrypto.PrivKey `json:"priv_key"`
}

// ReadValidatorKey reads the consensus key. It returns ErrMoved if the key has been moved.
func ReadValidatorKey(home Dir) (ValidatorKey, error) {
	key, err := readValidatorFile(home.ValidatorKeyFile())
	moved, missing := textfile.Read(home.MovedKeyFile(), textfile.MaxBytes)
	if errors.Is(missing, fs.ErrNotExist) {
		return key, err
	}
	if err == nil && namesAnotherKey(moved, key) {
		return key, nil
	}
	return ValidatorKey{}, fmt.Errorf("%w: see %s", ErrMoved, home.MovedKeyFile())
}

// namesAnotherKey reports whether the content of MovedKeyFile can be decoded, and names a different consensus key.
func namesAnotherKey(moved []byte, key ValidatorKey) bool {
	var movedKey struct{ ConsensusKey string }
	return json.Unmarshal(moved, &movedKey) == nil && movedKey.ConsensusKey != "" &&
		movedKey.ConsensusKey != fmt.Sprintf("0x%x", key.PrivKey.PubKey().Bytes())
}

func readValidatorFile(path string) (ValidatorKey, error) {
	var key ValidatorKey
	data, err := textfile.Read(path, textfile.MaxBytes)
	if err == nil {
		err = jsonfile.UnmarshalWith(cometjson.Unmarshal, textfile.Plain(data), &key)
	}
	if err == nil {
		err = checkKey(key.PrivKey)
	}
	if err == nil && key.PubKey != nil && !bytes.Equal(key.PubKey.Bytes(), key.PrivKey.PubKey().Bytes()) {
		err = errors.New("pub_key does not match priv_key")
	}
	if err != nil {
		return key, fmt.Errorf("read validator key %s: %w", path, err)
	}
	return key, nil
}

// checkKey rejects a private key that would make CometBFT panic or produce invalid signatures.
func checkKey(key cometcrypto.PrivKey) error {
	if key == nil {
		return errors.New("priv_key is missing")
	}
	private, ok := key.(ed25519.PrivKey)
	if !ok {
		return fmt.Errorf("priv_key is of type %s, want %s", key.Type(), ed25519.KeyType)
	}
	if len(private) != ed25519.PrivateKeySize {
		return fmt.Errorf("priv_key has %d bytes, want %d", len(private), ed25519.PrivateKeySize)
	}
	if !bytes.Equal(stded25519.NewKeyFromSeed(private[:ed25519.SeedSize]), private) {
		return errors.New("priv_key is damaged: its public half does not match its seed")
	}
	return nil
}

// ReadJSON decodes the JSON file at path into v. The error wraps fs.ErrNotExist if the file is missing.
func ReadJSON(path string, v any) error {
	data, err := textfile.Read(path, textfile.MaxBytes)
	if err != nil {
		return err
	}
	if err := jsonfile.Unmarshal(textfile.Plain(data), v); err != nil {
		return fmt.Errorf("%s: %w", path, err)
	}
	return nil
}

// WriteJSON atomically and durably replaces the file at path with v as indented JSON.
func WriteJSON(path string, mode fs.FileMode, v any) error {
	data, err := json.MarshalIndent(v, "", "  ")
	if err != nil {
		return fmt.Errorf("write %s: %w", path, err)
	}
	return atomicfile.WriteFile(path, mode, append(data, '\n'))
}

// unusedState is the last-sign state of a new home. It shows that the key with this address has never signed.
type unusedState struct {
	Height  int64  `json:"height,string"`
	Round   int32  `json:"round"`
	Step    int8   `json:"step"`
	Address string `json:"address,omitempty"` // CometBFT ignores it, and the first signature removes it
}

// CreatedForAnotherKey reports whether the last-sign state is that of a new home whose key has since been replaced. Such a
// state says nothing about the key with the given address. lastsign.Read reports a file that cannot be read.
func CreatedForAnotherKey(path string, address cometcrypto.Address) bool {
	var state unusedState
	return ReadJSON(path, &state) == nil && state.Address != "" && state.Address != address.String()
}
