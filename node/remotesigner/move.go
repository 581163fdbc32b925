package remotesigner

import (
	"bytes"
	"crypto"
	"crypto/ecdh"
	stded25519 "crypto/ed25519"
	"crypto/hpke"
	"crypto/rand"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"strings"

	cometjson "github.com/cometbft/cometbft/libs/json"
	"github.com/cometbft/cometbft/privval"

	"github.com/tallystick/tallystick/config/atomicfile"
	"github.com/tallystick/tallystick/config/jsonfile"
	"github.com/tallystick/tallystick/config/textfile"
	"github.com/tallystick/tallystick/ledger/store"
	"github.com/tallystick/tallystick/node/genesis"
	"github.com/tallystick/tallystick/node/nodehome"
	"github.com/tallystick/tallystick/node/signer"
)

// A key moves in three steps, in which it never is where two machines could use it:
//
//  1. the new machine makes an invitation: a key pair for this one move (Invite);
//  2. the old one seals its key and its record for that, and from the moment in which that file
//     is on its disk signs nothing any more (Send);
//  3. the new one opens it, once (Receive).
//
// The sealed file stays on the old machine, so that it can be fetched again. Nobody else can open
// it, and the new machine forgets how, so that an old record never comes back.

// sealInfo binds what is sealed to its purpose, in HPKE (RFC 9180) with X25519, HKDF-SHA256 and
// AES-256-GCM.
var sealInfo = []byte("tallystick/validator-key")

// SealedKey is a validator's key with its record, for one machine: the content of the file that
// is carried there.
type SealedKey struct {
	// For is the invitation of that machine.
	For string `json:"for"`
	// ConsensusKey is the public key.
	ConsensusKey string `json:"consensusKey"`
	Sealed       []byte `json:"sealed"`
}

// carried is what is sealed.
type carried struct {
	PrivateKey []byte                      `json:"privateKey,omitempty"` // none where a module has it
	PublicKey  []byte                      `json:"publicKey"`
	Last       privval.FilePVLastSignState `json:"last"`
}

func (h Home) invitationFile() string {
	return filepath.Join(h.dir().KeysDir(), "invitation.hex")
}

// Invite has a home wait for a key from another machine, and returns what that one needs to know.
// It returns the same again until the key is there.
func Invite(h Home) (invitation string, err error) {
	if _, err := os.Lstat(h.file()); err == nil {
		return "", errUsed(h)
	}
	if err := h.prepare(); err != nil {
		return "", err
	}
	private, err := h.invitation()
	if errors.Is(err, fs.ErrNotExist) {
		if private, err = ecdh.X25519().GenerateKey(rand.Reader); err == nil {
			// Without it nobody opens the key, which the old machine will have given up.
			err = errors.Join(atomicfile.WriteFile(h.invitationFile(), 0o600, []byte(hex.EncodeToString(private.Bytes()))),
				atomicfile.SyncDir(string(h)))
		}
	}
	if err != nil {
		return "", err
	}
	return invitationText(private), nil
}

func invitationText(private *ecdh.PrivateKey) string {
	return fmt.Sprintf("0x%x", private.PublicKey().Bytes())
}

func (h Home) invitation() (*ecdh.PrivateKey, error) {
	text, err := os.ReadFile(h.invitationFile())
	if err != nil {
		return nil, err
	}
	raw, err := hex.DecodeString(string(bytes.TrimSpace(text)))
	if err != nil {
		return nil, fmt.Errorf("%s: %w", h.invitationFile(), err)
	}
	private, err := ecdh.X25519().NewPrivateKey(raw)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", h.invitationFile(), err)
	}
	return private, nil
}

// Send seals the key of a signer or node in home, which must not run, for the machine that made
// the invitation. From then on the key signs nothing here. For the same invitation it returns
// the same again.
func Send(home nodehome.Dir, invitation string, log *slog.Logger) (*SealedKey, error) {
	raw, err := hex.DecodeString(strings.TrimPrefix(strings.TrimSpace(invitation), "0x"))
	public, invalid := ecdh.X25519().NewPublicKey(raw)
	if err != nil || invalid != nil {
		return nil, fmt.Errorf("the invitation %q: want 0x and 64 hexadecimal digits, as `tally signer invite` shows them on the new machine", invitation)
	}
	unlock, err := lock(home)
	if err != nil {
		return nil, err
	}
	sealed, err := send(home, public, log)
	return sealed, errors.Join(err, unlock())
}

// lock keeps signers and nodes from running in home.
func lock(home nodehome.Dir) (unlock func() error, err error) {
	unlockSigner, err := store.Lock(home.DataDir())
	if err != nil {
		return nil, err
	}
	if _, err := os.Stat(home.LedgerDir()); errors.Is(err, fs.ErrNotExist) {
		return unlockSigner, nil
	}
	unlockNode, err := store.Lock(home.LedgerDir())
	if err != nil {
		return nil, errors.Join(err, unlockSigner())
	}
	return func() error { return errors.Join(unlockNode(), unlockSigner()) }, nil
}

func send(home nodehome.Dir, to *ecdh.PublicKey, log *slog.Logger) (*SealedKey, error) {
	sealed, err := readMoved(home)
	if errors.Is(err, fs.ErrNotExist) {
		if sealed, err = seal(home, to, log); err == nil {
			// Here the key leaves: once the file is on disk, nothing in this home signs.
			err = nodehome.WriteJSON(home.MovedKeyFile(), 0o600, sealed)
		}
	}
	if err != nil {
		return nil, err
	}
	if err := checkNotReplaced(home, sealed); err != nil {
		return nil, err
	}
	if want := fmt.Sprintf("0x%x", to.Bytes()); sealed.For != want {
		return nil, fmt.Errorf("%w: it went to the machine with the invitation %s, and can go nowhere else from here", nodehome.ErrMoved, sealed.For)
	}
	if err := os.Remove(home.ValidatorKeyFile()); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	return sealed, atomicfile.SyncDir(home.KeysDir())
}

// checkNotReplaced returns nil only if the key file in home is missing or contains the sealed key.
func checkNotReplaced(home nodehome.Dir, sealed *SealedKey) error {
	var key privval.FilePVKey
	data, err := os.ReadFile(home.ValidatorKeyFile())
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err == nil {
		err = jsonfile.UnmarshalWith(cometjson.Unmarshal, textfile.Plain(data), &key)
	}
	if err == nil && (key.PrivKey == nil || len(key.PrivKey.Bytes()) != stded25519.PrivateKeySize) {
		err = errors.New("it has no Ed25519 key")
	}
	if err != nil {
		return fmt.Errorf("%s may contain a newer key than the one that was moved, and cannot be read: %w; repair it or move it away", home.ValidatorKeyFile(), err)
	}
	if fmt.Sprintf("0x%x", stded25519.PrivateKey(key.PrivKey.Bytes()).Public()) != sealed.ConsensusKey {
		return fmt.Errorf("%w, and another key has its place now: to move that too, take %s away", nodehome.ErrMoved, home.MovedKeyFile())
	}
	return nil
}

func readMoved(home nodehome.Dir) (*SealedKey, error) {
	data, err := os.ReadFile(home.MovedKeyFile())
	if err != nil {
		return nil, err
	}
	return ParseSealed(data)
}

// ParseSealed reads the file that is carried to the new machine.
func ParseSealed(data []byte) (*SealedKey, error) {
	sealed := new(SealedKey)
	data = textfile.Plain(data)
	err := jsonfile.Unmarshal(data, sealed)
	if err == nil && len(sealed.Sealed) == 0 {
		err = errors.New("there is none in it")
	}
	if err != nil {
		return nil, fmt.Errorf("that is no key that `tally signer send` has sealed: %w", err)
	}
	return sealed, nil
}

// seal reads the key and what it signed last, and seals both.
func seal(home nodehome.Dir, to *ecdh.PublicKey, log *slog.Logger) (*SealedKey, error) {
	c, err := carry(home, log)
	if err != nil {
		return nil, err
	}
	text, err := json.Marshal(c)
	if err != nil {
		return nil, err
	}
	recipient, err := hpke.NewDHKEMPublicKey(to)
	if err != nil {
		return nil, err
	}
	sealed, err := hpke.Seal(recipient, hpke.HKDFSHA256(), hpke.AES256GCM(), sealInfo, text)
	if err != nil {
		return nil, err
	}
	return &SealedKey{For: fmt.Sprintf("0x%x", to.Bytes()), ConsensusKey: fmt.Sprintf("0x%x", c.PublicKey), Sealed: sealed}, nil
}

func carry(home nodehome.Dir, log *slog.Logger) (*carried, error) {
	s, err := Home(home).settings()
	if err == nil && s.Module != nil {
		public, err := hex.DecodeString(strings.TrimPrefix(s.PublicKey, "0x"))
		if err != nil {
			return nil, fmt.Errorf("%s: publicKey: %w", Home(home).file(), err)
		}
		last, err := readRecord(home.ValidatorStateFile())
		return &carried{PublicKey: public, Last: last}, err
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	validator, lost, err := nodehome.LoadValidator(home)
	if err != nil {
		return nil, err
	}
	if lost == nil {
		_, lost = readRecord(home.ValidatorStateFile())
	}
	if lost, err = readLog(home, validator, lost, log); err != nil {
		return nil, err
	}
	if lost != nil {
		return nil, fmt.Errorf("%w, and it does not move without one: %w", ErrNoRecord, lost)
	}
	return &carried{PrivateKey: validator.Key.PrivKey.Bytes(), PublicKey: validator.Key.PubKey.Bytes(), Last: validator.LastSignState}, nil
}

// readLog raises a record to what a node's own log has, as the node does when it starts. A node
// that holds its votes back does not know what it signed.
func readLog(home nodehome.Dir, validator *privval.FilePV, lost error, log *slog.Logger) (stillLost, err error) {
	if _, err := os.Lstat(home.ValidatorHoldFile()); !errors.Is(err, fs.ErrNotExist) {
		return lost, fmt.Errorf("this validator holds its votes back, and its key stays until it votes again: %s", home.ValidatorHoldFile())
	}
	g, err := genesis.Read(home.GenesisFile())
	if errors.Is(err, fs.ErrNotExist) {
		return lost, nil
	}
	if err != nil {
		return lost, err
	}
	guard := signer.New(validator, signer.Options{ChainID: g.Doc.ChainID, Lost: lost != nil, Log: log})
	if err := guard.ReadLog(filepath.Dir(home.ConsensusLogFile()), 0); err != nil {
		return lost, err
	}
	if !guard.Lost {
		lost = nil
	}
	return lost, nil
}

// Receive opens a sealed key in the home that it was sealed for, which is a signer's then. Where
// a module has the key, it must be the same one.
func Receive(h Home, sealed *SealedKey, m *Module, modules Modules) (Identity, error) {
	unlock, err := store.Lock(h.dir().DataDir())
	if errors.Is(err, fs.ErrNotExist) {
		return Identity{}, errUninvited(h, err)
	}
	if err != nil {
		return Identity{}, err
	}
	identity, err := h.receive(sealed, m, modules)
	return identity, errors.Join(err, unlock())
}

func errUninvited(h Home, why error) error {
	return fmt.Errorf("%s expects no key: it has none of `tally signer invite`, or has received its key: %w", h, why)
}

func (h Home) receive(sealed *SealedKey, m *Module, modules Modules) (Identity, error) {
	if _, err := os.Lstat(h.file()); err == nil {
		return Identity{}, errUsed(h)
	}
	private, err := h.invitation()
	if errors.Is(err, fs.ErrNotExist) {
		return Identity{}, errUninvited(h, err)
	}
	if err != nil {
		return Identity{}, err
	}
	if own := invitationText(private); sealed.For != own {
		return Identity{}, fmt.Errorf("the key is sealed for the machine with the invitation %s, and this one has %s", sealed.For, own)
	}
	c, err := unseal(private, sealed.Sealed)
	if err != nil {
		return Identity{}, err
	}
	var key crypto.Signer = stded25519.PrivateKey(c.PrivateKey)
	switch {
	case m != nil:
		if key, err = modules.Open(*m); err != nil {
			return Identity{}, err
		}
	case len(c.PrivateKey) != stded25519.PrivateKeySize:
		return Identity{}, errors.New("the key is in a hardware module, and only its record moves: say with --module and its neighbours of `tally-signer` where the module is now")
	}
	if public, is := key.Public().(stded25519.PublicKey); !is || !bytes.Equal(public, c.PublicKey) {
		return Identity{}, fmt.Errorf("the record is of the key 0x%x, and the module has another one", c.PublicKey)
	}
	identity, err := h.install(key, m, c.Last)
	if err != nil {
		return identity, err
	}
	return identity, errors.Join(os.Remove(h.invitationFile()), atomicfile.SyncDir(h.dir().KeysDir()))
}

func unseal(private *ecdh.PrivateKey, sealed []byte) (*carried, error) {
	own, err := hpke.NewDHKEMPrivateKey(private)
	if err != nil {
		return nil, err
	}
	text, err := hpke.Open(own, hpke.HKDFSHA256(), hpke.AES256GCM(), sealInfo, sealed)
	if err != nil {
		return nil, fmt.Errorf("the sealed key is damaged: fetch the file again with `tally signer send` on the old machine: %w", err)
	}
	c := new(carried)
	if err := jsonfile.Unmarshal(text, c); err != nil {
		return nil, fmt.Errorf("the sealed key: %w", err)
	}
	return c, nil
}
