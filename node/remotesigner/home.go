package remotesigner

import (
	"cmp"
	"crypto"
	stded25519 "crypto/ed25519"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"math"
	"os"
	"path/filepath"

	"github.com/cometbft/cometbft/crypto/ed25519"
	cometjson "github.com/cometbft/cometbft/libs/json"
	"github.com/cometbft/cometbft/p2p"
	"github.com/cometbft/cometbft/privval"

	"github.com/tallystick/tallystick/config/atomicfile"
	"github.com/tallystick/tallystick/config/jsonfile"
	"github.com/tallystick/tallystick/config/textfile"
	"github.com/tallystick/tallystick/ledger/store"
	"github.com/tallystick/tallystick/node/nodehome"
	"github.com/tallystick/tallystick/node/signer"
)

// Home is a signer's directory. Its files have the names that they have in a node's:
//
//	signer.json                     the validator's public key, and the module that has it, if any
//	keys/node_key.json              who the signer is to its nodes
//	keys/priv_validator_key.json    the validator's key, unless a module has it
//	keys/moved_key.json             there once the key was moved to another machine
//	data/priv_validator_state.json  what it signed last
type Home nodehome.Dir

func (h Home) dir() nodehome.Dir { return nodehome.Dir(h) }

func (h Home) file() string { return filepath.Join(string(h), "signer.json") }

// RecordFile says what was signed last.
func (h Home) RecordFile() string { return h.dir().ValidatorStateFile() }

// Module is where a key is that a hardware module has, which PKCS #11 reaches.
type Module struct {
	Library string `json:"library"` // the file of the module's own library
	Token   string `json:"token"`   // the label of the token
	Label   string `json:"label"`   // of the key on it
	PINFile string `json:"pinFile"` // its first line is the token's PIN
}

// Modules are what hardware modules do (package node/pkcs11). Only a program with C libraries
// has them; for others they are nil.
type Modules interface {
	// Open opens a key that a module has.
	Open(Module) (crypto.Signer, error)
	// Create makes one, or returns ErrKeyExists.
	Create(Module) (crypto.Signer, error)
}

// ErrKeyExists says that a module has a key of that label.
var ErrKeyExists = errors.New("there is a key of that label, which may have signed something")

// ErrModuleAway means that the HSM or its token is unavailable. A restart may succeed.
var ErrModuleAway = errors.New("the HSM is unavailable")

// settings is the content of signer.json.
type settings struct {
	PublicKey string  `json:"publicKey"`
	Module    *Module `json:"module,omitempty"`
}

// Identity is what a node needs to know of a signer.
type Identity struct {
	ID           string `json:"signerId"`
	ConsensusKey string `json:"consensusKey"`
}

// ErrInUse says that another process has the home open.
var ErrInUse = store.ErrLocked

// ErrNoRecord says that a key has no record of what it signed, so that it signs nothing.
var ErrNoRecord = errors.New("there is no record of what this key has signed")

// errUsed says that a home has a key already.
func errUsed(h Home) error { return fmt.Errorf("%s: there is a signer already: %w", h, fs.ErrExist) }

// prepare makes the directories and the signer's own key, where they are not there.
func (h Home) prepare() error {
	if _, err := os.Lstat(h.dir().ConfigFile()); err == nil {
		return fmt.Errorf("%s is a node's directory: a signer needs one of its own", h)
	}
	for _, dir := range []string{string(h), h.dir().DataDir(), h.dir().KeysDir()} {
		if err := os.MkdirAll(dir, 0o700); err != nil {
			return err
		}
	}
	if _, err := os.Lstat(h.dir().NodeKeyFile()); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	key := p2p.NodeKey{PrivKey: ed25519.GenPrivKey()}
	return key.SaveAs(h.dir().NodeKeyFile())
}

// Unknown is what a key has signed of which nobody said up to which height.
const Unknown = -1

// Init makes a signer with a new key, in a file or a module. With signedUpTo the module has the
// key already, which has signed nothing above that height; otherwise that is Unknown.
func Init(h Home, m *Module, modules Modules, signedUpTo int64) (Identity, error) {
	if err := h.unused(); err != nil {
		return Identity{}, err
	}
	if err := h.prepare(); err != nil {
		return Identity{}, err
	}
	if m == nil {
		return h.install(stded25519.PrivateKey(ed25519.GenPrivKey()), nil, privval.FilePVLastSignState{})
	}
	if signedUpTo == Unknown {
		key, err := modules.Create(*m)
		if err != nil {
			return Identity{}, err
		}
		return h.install(key, m, privval.FilePVLastSignState{})
	}
	key, err := modules.Open(*m)
	if err != nil {
		return Identity{}, err
	}
	return h.install(key, m, signedUp(signedUpTo))
}

// signedUp is the record of a key that may have signed anything up to a height.
func signedUp(height int64) privval.FilePVLastSignState {
	if height <= 0 {
		return privval.FilePVLastSignState{}
	}
	return privval.FilePVLastSignState{Height: height, Round: math.MaxInt32, Step: signer.StepPrecommit}
}

// unused refuses a home that has, or had, a key.
func (h Home) unused() error {
	for _, file := range []string{h.file(), h.dir().ValidatorKeyFile(), h.RecordFile()} {
		if _, err := os.Lstat(file); !errors.Is(err, fs.ErrNotExist) {
			return errors.Join(errUsed(h), err)
		}
	}
	return nil
}

// install writes the record, then the key, and last what makes the home a signer's.
func (h Home) install(key crypto.Signer, m *Module, last privval.FilePVLastSignState) (Identity, error) {
	public, ok := key.Public().(stded25519.PublicKey)
	if !ok {
		return Identity{}, errors.New("a validator's key is of Ed25519")
	}
	if err := writeRecord(h.RecordFile(), last); err != nil {
		return Identity{}, err
	}
	if private, is := key.(stded25519.PrivateKey); is && m == nil {
		one := privval.NewFilePV(ed25519.PrivKey(private), "", "").Key
		data, err := cometjson.MarshalIndent(one, "", "  ")
		if err == nil {
			err = atomicfile.WriteFile(h.dir().ValidatorKeyFile(), 0o600, data)
		}
		if err != nil {
			return Identity{}, err
		}
	}
	if err := atomicfile.SyncDir(h.dir().KeysDir()); err != nil {
		return Identity{}, err
	}
	if err := nodehome.WriteJSON(h.file(), 0o600, settings{fmt.Sprintf("0x%x", []byte(public)), m}); err != nil {
		return Identity{}, err
	}
	return h.identity(public)
}

func (h Home) identity(public stded25519.PublicKey) (Identity, error) {
	key, err := nodehome.ReadNodeKey(h.dir())
	if err != nil {
		return Identity{}, err
	}
	return Identity{string(key.ID()), fmt.Sprintf("0x%x", []byte(public))}, nil
}

// Opened is a signer's home that no other process can use.
type Opened struct {
	Identity
	Keeper *Keeper
	Key    *p2p.NodeKey
	Close  func() error
}

// Open locks and opens a signer's home. signedUpTo replaces a lost last-sign state with the
// greatest height that the key may have signed; it is 0 otherwise.
func Open(h Home, modules Modules, signedUpTo int64) (*Opened, error) {
	s, err := h.settings()
	if err != nil {
		return nil, err
	}
	if err := os.MkdirAll(h.dir().DataDir(), 0o700); err != nil { // it may be lost
		return nil, err
	}
	unlock, err := store.Lock(h.dir().DataDir())
	if err != nil {
		return nil, err
	}
	h.removeTemporary()
	o, err := h.open(s, modules, signedUpTo)
	if err != nil {
		return nil, errors.Join(err, unlock())
	}
	o.Close = unlock
	return o, nil
}

// removeTemporary deletes the files left by a signer that was killed during a write. The
// caller must hold the home's lock.
func (h Home) removeTemporary() {
	for _, dir := range []string{string(h), h.dir().DataDir(), h.dir().KeysDir()} {
		_ = atomicfile.RemoveTemporary(dir) // a leftover file is no reason to stop signing
	}
}

func (h Home) settings() (s settings, err error) {
	data, err := os.ReadFile(h.file())
	if errors.Is(err, fs.ErrNotExist) {
		return s, fmt.Errorf("there is no signer in %s: %w", h, err)
	}
	if err != nil {
		return s, err
	}
	data = textfile.Plain(data)
	if err := jsonfile.Unmarshal(data, &s); err != nil {
		return s, fmt.Errorf("%s: %w", h.file(), err)
	}
	return s, nil
}

func (h Home) open(s settings, modules Modules, signedUpTo int64) (*Opened, error) {
	// It is there after a crash in Receive, and would open the old record once more.
	if err := os.Remove(h.invitationFile()); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	key, err := h.key(s, modules)
	if err != nil {
		return nil, err
	}
	last, err := readRecord(h.RecordFile())
	if err != nil && (signedUpTo == 0 || !errors.Is(err, ErrNoRecord)) {
		return nil, err
	}
	k, err := NewKeeper(key, h.RecordFile(), last)
	if err != nil {
		return nil, err
	}
	if err := k.Forbid(signedUpTo); err != nil {
		return nil, err
	}
	o := &Opened{Keeper: k}
	if o.Key, err = nodehome.ReadNodeKey(h.dir()); err != nil {
		return nil, err
	}
	o.Identity, err = h.identity(k.Public())
	if err == nil && o.ConsensusKey != s.PublicKey {
		err = fmt.Errorf("the key is 0x%x, and %s says %s: it is another one than this signer was made with", []byte(k.Public()), h.file(), s.PublicKey)
	}
	return o, err
}

// key is the validator's key, wherever it is.
func (h Home) key(s settings, modules Modules) (crypto.Signer, error) {
	if s.Module == nil {
		file, err := nodehome.ReadValidatorKey(h.dir())
		if err != nil {
			return nil, err
		}
		return stded25519.PrivateKey(file.PrivKey.Bytes()), nil
	}
	if _, err := os.Lstat(h.dir().MovedKeyFile()); !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("%w: see %s", nodehome.ErrMoved, h.dir().MovedKeyFile())
	}
	if modules == nil {
		return nil, fmt.Errorf("the key of %s is in a hardware module, which needs another program: `tally-signer` has the same commands", h)
	}
	return modules.Open(*s.Module)
}

// readRecord reads what was signed last. One that is empty or damaged is none.
func readRecord(file string) (last privval.FilePVLastSignState, err error) {
	data, err := os.ReadFile(file)
	if errors.Is(err, fs.ErrNotExist) {
		return last, fmt.Errorf("%w: %w", ErrNoRecord, err)
	}
	if err != nil {
		return last, err
	}
	data = textfile.Plain(data)
	var says struct{ Height *json.RawMessage }
	if err := cmp.Or(jsonfile.UnmarshalWith(cometjson.Unmarshal, data, &last), jsonfile.Unmarshal(data, &says)); err != nil {
		return privval.FilePVLastSignState{}, fmt.Errorf("%w: %s is damaged: %w", ErrNoRecord, file, err)
	}
	if says.Height == nil || last.Height < 0 {
		return privval.FilePVLastSignState{}, fmt.Errorf("%w: %s says nothing", ErrNoRecord, file)
	}
	return last, nil
}
