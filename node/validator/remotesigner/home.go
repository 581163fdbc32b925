package remotesigner

import (
	"crypto"
	stded25519 "crypto/ed25519"
	"errors"
	"fmt"
	"io/fs"
	"math"
	"os"
	"path/filepath"

	"github.com/cometbft/cometbft/crypto/ed25519"
	"github.com/cometbft/cometbft/p2p"
	"github.com/cometbft/cometbft/privval"

	"github.com/tallystick/tallystick/internal/atomicfile"
	"github.com/tallystick/tallystick/internal/dirlock"
	"github.com/tallystick/tallystick/internal/textfile"
	"github.com/tallystick/tallystick/node/setup/lastsign"
	"github.com/tallystick/tallystick/node/setup/nodehome"
	"github.com/tallystick/tallystick/node/validator/signer"
)

// Home is a signer's directory. It uses the same file names as a node's:
//
//	signer.json                     the validator's public key, and its HSM if it has one
//	keys/node_key.json              the key that authenticates the signer to nodes
//	keys/priv_validator_key.json    the validator's key, unless it is in an HSM
//	keys/moved_key.json             present after the key was moved to another machine
//	data/priv_validator_state.json  the last-sign state
type Home nodehome.Dir

func (h Home) dir() nodehome.Dir { return nodehome.Dir(h) }

// SettingsFile returns the path of signer.json.
func (h Home) SettingsFile() string { return filepath.Join(string(h), "signer.json") }

// RecordFile returns the path of the last-sign state.
func (h Home) RecordFile() string { return h.dir().ValidatorStateFile() }

// Module locates a key in a PKCS #11 HSM.
type Module struct {
	Library string `json:"library"` // path of the vendor's library
	Token   string `json:"token"`   // the token's label
	Label   string `json:"label"`   // the key's label
	PINFile string `json:"pinFile"` // its first line is the token's PIN
}

// Modules provides access to HSMs (see package pkcs11). It is nil in binaries without HSM support.
type Modules interface {
	// Open opens an existing key.
	Open(Module) (crypto.Signer, error)
	// Create generates a key, or returns ErrKeyExists.
	Create(Module) (crypto.Signer, error)
}

// ErrKeyExists means that the HSM already has a key with the requested label.
var ErrKeyExists = errors.New("a key with that label already exists and may have been used to sign")

// ErrHSMUnavailable means that the HSM or its token is unavailable. A restart may succeed.
var ErrHSMUnavailable = errors.New("the HSM is unavailable")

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

// ErrInUse means that another process has locked the home.
var ErrInUse = dirlock.ErrLocked

// ErrNoSignState means that a key's last-sign state is missing or damaged, so the key must not sign.
var ErrNoSignState = errors.New("this key has no usable last-sign state")

func errExists(h Home) error { return fmt.Errorf("%s already contains a signer: %w", h, fs.ErrExist) }

// prepare creates the directories and the signer's identity key, if they are missing.
func (h Home) prepare() error {
	if _, err := os.Lstat(h.dir().ConfigFile()); err == nil {
		return fmt.Errorf("%s is a node's directory: a signer needs a separate one", h)
	}
	for _, dir := range []string{string(h), h.dir().DataDir(), h.dir().KeysDir()} {
		if err := atomicfile.MkdirAll(dir, 0o700); err != nil {
			return err
		}
	}
	if _, err := os.Lstat(h.dir().NodeKeyFile()); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nodehome.CreateNodeKey(h.dir())
}

// Unknown is the value of signedUpTo if the operator did not specify a height.
const Unknown = -1

// Init creates a signer. If m is nil, Init generates the key in a file. Otherwise, the key is in the HSM:
// Init generates it if signedUpTo is Unknown, and otherwise uses an existing key, which must have signed
// nothing above height signedUpTo.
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
	obtain := modules.Open
	if signedUpTo == Unknown {
		obtain = modules.Create
	}
	key, err := obtain(*m)
	if err != nil {
		return Identity{}, err
	}
	return h.install(key, m, signedUpToState(signedUpTo))
}

// signedUpToState returns a last-sign state that forbids signing at or below a height.
func signedUpToState(height int64) privval.FilePVLastSignState {
	if height <= 0 {
		return privval.FilePVLastSignState{}
	}
	return privval.FilePVLastSignState{Height: height, Round: math.MaxInt32, Step: signer.StepPrecommit}
}

// The `unused` method returns an error if the home contains a key or a signer's files.
func (h Home) unused() error {
	for _, file := range []string{h.SettingsFile(), h.dir().ValidatorKeyFile(), h.RecordFile()} {
		if _, err := os.Lstat(file); !errors.Is(err, fs.ErrNotExist) {
			return errors.Join(errExists(h), err)
		}
	}
	return nil
}

// install writes the last-sign state, the key and finally signer.json, which is the commit point.
func (h Home) install(key crypto.Signer, m *Module, last privval.FilePVLastSignState) (Identity, error) {
	public, ok := key.Public().(stded25519.PublicKey)
	if !ok {
		return Identity{}, errors.New("a validator's key must be an Ed25519 key")
	}
	if err := nodehome.WriteCometJSON(h.RecordFile(), last); err != nil {
		return Identity{}, err
	}
	if private, is := key.(stded25519.PrivateKey); is && m == nil {
		fileKey := privval.NewFilePV(ed25519.PrivKey(private), "", "").Key
		if err := nodehome.WriteCometJSON(h.dir().ValidatorKeyFile(), fileKey); err != nil {
			return Identity{}, err
		}
	}
	if err := nodehome.WriteJSON(h.SettingsFile(), 0o600, settings{fmt.Sprintf("0x%x", []byte(public)), m}); err != nil {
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

// Opened is an open signer home directory, locked against other processes.
type Opened struct {
	Identity
	Keeper *Keeper
	Key    *p2p.NodeKey
	Close  func() error
}

// Open locks and opens a signer's home. signedUpTo is normally 0. To replace a lost last-sign state, set it
// to the greatest height that the key may have signed.
func Open(h Home, modules Modules, signedUpTo int64) (*Opened, error) {
	s, err := h.settings()
	if err != nil {
		return nil, err
	}
	if err := atomicfile.MkdirAll(h.dir().DataDir(), 0o700); err != nil { // the directory may have been lost
		return nil, err
	}
	unlock, err := dirlock.Lock(h.dir().DataDir())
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
	if err = nodehome.ReadJSON(h.SettingsFile(), &s); errors.Is(err, fs.ErrNotExist) {
		err = fmt.Errorf("no signer found in %s: %w", h, err)
	}
	return s, err
}

// CheckFiles checks the settings, and the encoding of the other files that Open reads. The signer may be running, and its HSM is
// not contacted.
func (h Home) CheckFiles() error {
	files := []string{h.dir().NodeKeyFile(), h.dir().ValidatorKeyFile(), h.RecordFile()}
	s, err := h.settings()
	if s.Module != nil {
		files = append(files, s.Module.PINFile)
	}
	return errors.Join(err, textfile.CheckNoZeroBytes(files...))
}

func (h Home) open(s settings, modules Modules, signedUpTo int64) (*Opened, error) {
	// A crash in Receive can leave the invitation file behind, which would allow a stale last-sign state to
	// be imported.
	if err := os.Remove(h.invitationFile()); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	key, err := h.key(s, modules)
	if err != nil {
		return nil, err
	}
	last, err := readRecord(h.RecordFile())
	if err != nil && (signedUpTo == 0 || !errors.Is(err, ErrNoSignState)) {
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
		err = h.errDifferentKey(o.ConsensusKey, s)
	}
	return o, err
}

func (h Home) errDifferentKey(key string, s settings) error {
	return fmt.Errorf("the consensus key is %s, but %s specifies %s: this signer was created with a different key", key, h.SettingsFile(), s.PublicKey)
}

// key loads the validator's key from its file or HSM.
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
		return nil, fmt.Errorf("the key of %s is in an HSM: use `tally-signer`, which has the same commands", h)
	}
	return modules.Open(*s.Module)
}

// readRecord reads the last-sign state. It returns ErrNoSignState if the file is missing, empty or damaged.
func readRecord(file string) (privval.FilePVLastSignState, error) {
	last, lost, err := lastsign.Read(file)
	if lost != nil {
		err = fmt.Errorf("%w: %w", ErrNoSignState, lost)
	}
	return last, err
}
