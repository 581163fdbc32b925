package remotesigner

import (
	"bytes"
	"cmp"
	"crypto"
	"crypto/ecdh"
	stded25519 "crypto/ed25519"
	"crypto/hpke"
	"crypto/rand"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"strings"

	cometjson "github.com/cometbft/cometbft/libs/json"
	"github.com/cometbft/cometbft/privval"

	"github.com/tallystick/tallystick/internal/atomicfile"
	"github.com/tallystick/tallystick/internal/dirlock"
	"github.com/tallystick/tallystick/internal/jsonfile"
	"github.com/tallystick/tallystick/internal/textfile"
	"github.com/tallystick/tallystick/node/setup/lastsign"
	"github.com/tallystick/tallystick/node/setup/nodehome"
	"github.com/tallystick/tallystick/node/validator/signer"
)

// A key moves in three steps, so that two machines can never use it at the same time:
//
//  1. The destination generates an invitation, which is a single-use key pair (Invite).
//  2. The source encrypts the key and its last-sign state for the invitation. The source stops signing
//     as soon as the encrypted file is on its disk (Send).
//  3. The destination decrypts the file (Receive).
//
// The source keeps the encrypted file, so it can be copied again. The destination deletes the
// invitation after use, so a stale last-sign state cannot be imported later.

// sealInfo is the HPKE (RFC 9180) info string. The suite is X25519, HKDF-SHA256 and AES-256-GCM.
var sealInfo = []byte("tallystick/validator-key")

// SealedKey is the transfer file: a validator's key and last-sign state, encrypted for one machine.
type SealedKey struct {
	// The For field is the invitation of the machine that can decrypt the key.
	For string `json:"for"`
	// ConsensusKey is the public key.
	ConsensusKey string `json:"consensusKey"`
	Sealed       []byte `json:"sealed"`
}

// sealedContent is the plaintext of SealedKey.Sealed.
type sealedContent struct {
	PrivateKey []byte                      `json:"privateKey,omitempty"` // omitted if the key is in an HSM
	PublicKey  []byte                      `json:"publicKey"`
	Last       privval.FilePVLastSignState `json:"last"`
}

func (h Home) invitationFile() string {
	return filepath.Join(h.dir().KeysDir(), "invitation.hex")
}

// Invite prepares a home to receive a key, and returns the invitation for Send. Repeated calls return the
// same invitation until the key is received.
func Invite(h Home) (invitation string, err error) {
	if _, err := os.Lstat(h.SettingsFile()); err == nil {
		return "", errExists(h)
	}
	if err := h.prepare(); err != nil {
		return "", err
	}
	private, err := h.invitation()
	if errors.Is(err, fs.ErrNotExist) {
		if private, err = ecdh.X25519().GenerateKey(rand.Reader); err == nil {
			// The invitation must be durable: once the source has sent the key, only the invitation can decrypt that
			// key.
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

// InvitationChecksum returns a code that detects a mistyped invitation. Any 32 bytes are a plausible invitation, and
// nobody can decrypt a key that was sent to a wrong one.
func InvitationChecksum(invitation string) string {
	digits := strings.ToLower(strings.TrimPrefix(strings.TrimSpace(invitation), "0x"))
	return fmt.Sprintf("%08x", crc32.ChecksumIEEE([]byte(digits)))
}

func (h Home) invitation() (*ecdh.PrivateKey, error) {
	text, err := textfile.Read(h.invitationFile(), textfile.MaxBytes)
	if err != nil {
		return nil, err
	}
	raw, notHex := hex.DecodeString(string(bytes.TrimSpace(text)))
	private, invalid := ecdh.X25519().NewPrivateKey(raw)
	if err := cmp.Or(notHex, invalid); err != nil {
		return nil, fmt.Errorf("%s: %w", h.invitationFile(), err)
	}
	return private, nil
}

// Send encrypts the validator's key for the machine that issued the invitation, and disables the local copy. home
// is the directory of a stopped signer or node. Repeated calls with the same invitation return the same result.
func Send(home nodehome.Dir, invitation string, log *slog.Logger) (sealed *SealedKey, err error) {
	raw, err := hex.DecodeString(strings.TrimPrefix(strings.TrimSpace(invitation), "0x"))
	to, invalid := ecdh.X25519().NewPublicKey(raw)
	if err != nil || invalid != nil {
		return nil, fmt.Errorf("invalid invitation %q: want 0x and 64 hexadecimal digits, as printed by `tally signer invite` on the new machine", invitation)
	}
	unlock, err := lock(home)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, unlock()) }()
	sealed, err = readMoved(home)
	if errors.Is(err, fs.ErrNotExist) {
		if sealed, err = seal(home, to, log); err == nil {
			// This is the commit point: once the file is on disk, this home cannot sign.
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
		return nil, fmt.Errorf("%w: it was sent to the machine with the invitation %s, and cannot be sent to another", nodehome.ErrMoved, sealed.For)
	}
	if err := os.Remove(home.ValidatorKeyFile()); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	return sealed, atomicfile.SyncDir(home.KeysDir())
}

// lock prevents a signer or node from running in home.
func lock(home nodehome.Dir) (unlock func() error, err error) {
	unlockSigner, err := dirlock.Lock(home.DataDir())
	if err != nil {
		return nil, err
	}
	if _, err := os.Stat(home.LedgerDir()); errors.Is(err, fs.ErrNotExist) {
		return unlockSigner, nil
	}
	unlockNode, err := dirlock.Lock(home.LedgerDir())
	if err != nil {
		return nil, errors.Join(err, unlockSigner())
	}
	return func() error { return errors.Join(unlockNode(), unlockSigner()) }, nil
}

// checkNotReplaced returns nil only if the key file in home is missing or contains the sealed key.
func checkNotReplaced(home nodehome.Dir, sealed *SealedKey) error {
	var key privval.FilePVKey
	data, err := textfile.Read(home.ValidatorKeyFile(), textfile.MaxBytes)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err == nil {
		err = jsonfile.UnmarshalWith(cometjson.Unmarshal, textfile.Plain(data), &key)
	}
	if err == nil && (key.PrivKey == nil || len(key.PrivKey.Bytes()) != stded25519.PrivateKeySize) {
		err = errors.New("the file has no Ed25519 key")
	}
	if err != nil {
		return fmt.Errorf("%s may contain a newer key than the one that was moved, and cannot be read: %w; "+
			"repair the file or move it elsewhere",
			home.ValidatorKeyFile(), err)
	}
	if fmt.Sprintf("0x%x", stded25519.PrivateKey(key.PrivKey.Bytes()).Public()) != sealed.ConsensusKey {
		return fmt.Errorf("%w, and a different key has been installed since: "+
			"to move that key too, first move %s elsewhere", nodehome.ErrMoved, home.MovedKeyFile())
	}
	return nil
}

func readMoved(home nodehome.Dir) (*SealedKey, error) {
	data, err := textfile.Read(home.MovedKeyFile(), textfile.MaxBytes)
	if err != nil {
		return nil, err
	}
	return ParseSealed(data)
}

// ParseSealed parses a transfer file.
func ParseSealed(data []byte) (*SealedKey, error) {
	sealed := new(SealedKey)
	data = textfile.Plain(data)
	err := jsonfile.Unmarshal(data, sealed)
	if err == nil && len(sealed.Sealed) == 0 {
		err = errors.New("the sealed field is empty")
	}
	if err != nil {
		return nil, fmt.Errorf("not a key file written by `tally signer send`: %w", err)
	}
	return sealed, nil
}

// seal reads and encrypts the key and its last-sign state.
func seal(home nodehome.Dir, to *ecdh.PublicKey, log *slog.Logger) (*SealedKey, error) {
	c, err := loadContent(home, log)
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

func loadContent(home nodehome.Dir, log *slog.Logger) (*sealedContent, error) {
	s, err := Home(home).settings()
	if err == nil && s.Module != nil {
		public, err := hex.DecodeString(strings.TrimPrefix(s.PublicKey, "0x"))
		if err != nil {
			return nil, fmt.Errorf("%s: publicKey: %w", Home(home).SettingsFile(), err)
		}
		last, err := readRecord(home.ValidatorStateFile())
		return &sealedContent{PublicKey: public, Last: last}, err
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	validator, lost, err := lastsign.LoadValidator(home)
	if err != nil {
		return nil, err
	}
	if lost, err = readLog(home, validator, lost, log); err != nil {
		return nil, err
	}
	if lost != nil {
		return nil, fmt.Errorf("%w, and cannot be moved without one: %w", ErrNoSignState, lost)
	}
	return &sealedContent{PrivateKey: validator.Key.PrivKey.Bytes(), PublicKey: validator.Key.PubKey.Bytes(), Last: validator.LastSignState}, nil
}

// readLog advances the last-sign state from the node's WAL, as at startup. It fails if voting is paused,
// because the node then does not know what it has signed.
func readLog(home nodehome.Dir, validator *privval.FilePV, lost error, log *slog.Logger) (stillLost, err error) {
	if _, err := os.Lstat(home.ValidatorPauseFile()); !errors.Is(err, fs.ErrNotExist) {
		return lost, fmt.Errorf("the key cannot be moved while voting is paused; run the node until it votes again (see %s)", home.ValidatorPauseFile())
	}
	networkID, err := nodehome.ReadNetworkID(home)
	if errors.Is(err, fs.ErrNotExist) {
		return lost, nil
	}
	if err != nil {
		return lost, err
	}
	guard := signer.New(validator, signer.Options{StateFile: home.ValidatorStateFile(), ChainID: networkID, Lost: lost != nil, Log: log})
	if err := guard.ReadWAL(home.ConsensusLogFile(), 0); err != nil {
		return lost, err
	}
	if !guard.Lost {
		lost = nil
	}
	return lost, nil
}

// Receive decrypts a key in the home that it was sealed for, and makes that home a signer. If m is not
// nil, the HSM must contain the same key.
func Receive(h Home, sealed *SealedKey, m *Module, modules Modules) (Identity, error) {
	unlock, err := dirlock.Lock(h.dir().DataDir())
	if errors.Is(err, fs.ErrNotExist) {
		return Identity{}, errUninvited(h, err)
	}
	if err != nil {
		return Identity{}, err
	}
	identity, err := h.receive(sealed, m, modules)
	return identity, errors.Join(err, unlock())
}

func errUninvited(h Home, cause error) error {
	return fmt.Errorf("%s has no open invitation: either `tally signer invite` was not run there, or the key was already received: %w", h, cause)
}

func (h Home) receive(sealed *SealedKey, m *Module, modules Modules) (Identity, error) {
	if _, err := os.Lstat(h.SettingsFile()); err == nil {
		return Identity{}, errExists(h)
	}
	private, err := h.invitation()
	if errors.Is(err, fs.ErrNotExist) {
		return Identity{}, errUninvited(h, err)
	}
	if err != nil {
		return Identity{}, err
	}
	if own := invitationText(private); sealed.For != own {
		return Identity{}, fmt.Errorf("the key is sealed for the invitation %s, but this machine's invitation is %s", sealed.For, own)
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
		return Identity{}, errors.New("the key is in an HSM, so only its last-sign state was sent: " +
			"run `tally-signer receive` with --module and the other HSM flags")
	}
	if public, is := key.Public().(stded25519.PublicKey); !is || !bytes.Equal(public, c.PublicKey) {
		return Identity{}, fmt.Errorf("the last-sign state belongs to the key 0x%x, but the HSM has a different key", c.PublicKey)
	}
	identity, err := h.install(key, m, c.Last)
	if err != nil {
		return identity, err
	}
	return identity, errors.Join(os.Remove(h.invitationFile()), atomicfile.SyncDir(h.dir().KeysDir()))
}

func unseal(private *ecdh.PrivateKey, sealed []byte) (*sealedContent, error) {
	own, err := hpke.NewDHKEMPrivateKey(private)
	if err != nil {
		return nil, err
	}
	text, err := hpke.Open(own, hpke.HKDFSHA256(), hpke.AES256GCM(), sealInfo, sealed)
	if err != nil {
		return nil, fmt.Errorf("the sealed key is damaged: fetch the file again with `tally signer send` on the old machine: %w", err)
	}
	c := new(sealedContent)
	if err := jsonfile.Unmarshal(text, c); err != nil {
		return nil, fmt.Errorf("parse the sealed key: %w", err)
	}
	return c, nil
}
