package layout

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/gofrs/flock"

	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/crypto/mnemonic"
	"github.com/tallystick/tallystick/internal/atomicfile"
	"github.com/tallystick/tallystick/internal/jsonfile"
	"github.com/tallystick/tallystick/internal/textfile"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/setup/card"
	"github.com/tallystick/tallystick/node/setup/genesis"
	"github.com/tallystick/tallystick/node/setup/nodehome"
)

// Mnemonic is the seed phrase of the devnet's accounts. It is the standard Ethereum test mnemonic, so
// its keys are public.
const Mnemonic = "test test test test test test test test test test test junk"

const (
	// format is the version of a devnet's directory.
	format     = 2 // networks of format 1 had no members
	Accounts   = 10
	RecordFile = "devnet.json"
	lockFile   = "lock"
	nodePrefix = "node"
	// AdminFile is the file in a validator's keys directory that holds its member's admin key, as 64
	// hexadecimal digits. The admin keys are derived from Mnemonic, starting at index FirstAdmin.
	AdminFile         = "admin.key"
	FirstAdmin uint32 = 100
)

// Assets are the devnet's assets, starting with the settlement asset. Each account initially has a million
// units of every asset.
var Assets = []struct {
	Symbol, name string
	Decimals     uint8
	balance      string // of each account, in the smallest unit
}{
	{"TALLY", "Tally", 18, "1000000" + "000000000000000000"},
	{"USD", "US Dollar", 2, "1000000" + "00"},
}

// Files is a devnet's directory:
//
//	devnet.json   the network's description; written last, so it marks a complete devnet
//	lock          locked while the devnet runs
//	node0, …      each validator's home directory
type Files struct {
	Dir        string
	lock       *flock.Flock
	Identities []nodehome.Identity
}

// recordContent is the content of devnet.json.
type recordContent struct {
	Format     int    `json:"format"`
	NetworkID  string `json:"networkId"`
	Validators int    `json:"validators"`
}

// defaultValidators is the size of a new devnet.
const defaultValidators = 4

// errOldFormat means that the devnet's directory has the obsolete format 1.
var errOldFormat = errors.New("the directory was created by an earlier version, whose networks had no members: " +
	"start over with --reset, or keep using that version")

// Open locks and opens the devnet in l.Dir, creating it if necessary, and sets l.Validators.
func Open(l *Network) (_ *Files, err error) {
	f := &Files{Dir: l.Dir}
	if err := f.acquire(); err != nil {
		return nil, err
	}
	defer func() {
		if err != nil {
			f.Unlock()
		}
	}()
	record, err := f.read()
	if l.Reset && errors.Is(err, errOldFormat) {
		err = nil
	}
	if err != nil {
		return nil, err
	}
	if record == nil || l.Reset {
		l.Validators = cmp.Or(l.Validators, defaultValidators)
		return f, f.create(*l)
	}
	if l.Validators != 0 && l.Validators != record.Validators {
		return nil, fmt.Errorf("the existing network has %d validators, not %d: omit --validators to resume it, or start over with --reset",
			record.Validators, l.Validators)
	}
	if err := f.checkProtocol(l.Protocol); err != nil {
		return nil, err
	}
	l.Validators = record.Validators
	return f, f.readIdentities(record.Validators)
}

// checkProtocol returns an error if a protocol version is requested, and the existing network was created with
// another.
func (f *Files) checkProtocol(requested uint64) error {
	if requested == 0 {
		return nil
	}
	g, err := genesis.Read(f.Home(0).GenesisFile())
	if err == nil && g.Ledger.InitialProtocol() != requested {
		err = fmt.Errorf("the existing network was created with protocol %d, not %d: omit --protocol to resume it, or start over with --reset",
			g.Ledger.InitialProtocol(), requested)
	}
	return err
}

// acquire creates and locks the directory. It rejects a directory that contains unrelated files.
func (f *Files) acquire() error {
	entries, err := os.ReadDir(f.Dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	for _, e := range entries {
		name := e.Name()
		_, notNumber := strconv.Atoi(strings.TrimPrefix(name, nodePrefix))
		isNode := strings.HasPrefix(name, nodePrefix) && notNumber == nil
		isRecord := strings.TrimSuffix(name, ".new") == RecordFile // 0.1.0 and 0.2.0 used that suffix for temporary files
		if !isRecord && name != lockFile && !isNode && !atomicfile.IsTemporary(name) {
			return fmt.Errorf("the directory contains %s, which is not part of a devnet: choose another directory with --dir", e.Name())
		}
	}
	if err := atomicfile.MkdirAll(f.Dir, 0o700); err != nil {
		return err
	}
	f.lock = flock.New(filepath.Join(f.Dir, lockFile))
	held, err := f.lock.TryLock()
	if err != nil {
		return fmt.Errorf("lock: %w", err)
	}
	if !held {
		return errors.New("another process is running this devnet: stop it, or choose another directory with --dir (and --base-port)")
	}
	return nil
}

// configNote is the comment at the end of each validator's configuration file. It is followed by a hash of the
// settings above it, so that the next start can detect edits. In every release, the comment begins with
// configNoteStart.
const (
	configNoteStart = "\n# tally devnet writes this file"
	configNote      = configNoteStart + " at every start and discards any changes. To keep a change,\n" +
		"# stop the devnet and run each validator separately with tally start.\n# "
)

// WriteConfig writes a validator's configuration, and reports whether it overwrote manual edits.
func (f *Files) WriteConfig(validator int, c config.Config) (changed bool, err error) {
	path := f.Home(validator).ConfigFile()
	before, err := textfile.Read(path, textfile.MaxBytes)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return false, err
	}
	text, note, found := strings.Cut(string(before), configNoteStart)
	changed = found && !strings.HasSuffix(note, "\n# "+configHash(text))
	if err := config.Write(path, c); err != nil {
		return changed, err
	}
	written, err := textfile.Read(path, textfile.MaxBytes)
	if err != nil {
		return changed, err
	}
	file, err := os.OpenFile(path, os.O_APPEND|os.O_WRONLY, 0)
	if err != nil {
		return changed, err
	}
	_, err = file.WriteString(configNote + configHash(string(written)))
	return changed, errors.Join(err, file.Close())
}

func configHash(text string) string { return fmt.Sprintf("%x\n", sha256.Sum256([]byte(text))) }

// Unlock releases the directory's lock.
func (f *Files) Unlock() {
	if f.lock != nil {
		_ = f.lock.Unlock() // the lock is also released on exit
	}
}

// read returns the content of devnet.json, or nil if the file does not exist.
func (f *Files) read() (*recordContent, error) {
	path := filepath.Join(f.Dir, RecordFile)
	data, err := textfile.Read(path, textfile.MaxBytes)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	var record recordContent
	if err := jsonfile.Unmarshal(data, &record); err != nil {
		return nil, fmt.Errorf("%s is damaged (%w): remove the directory to start over", path, err)
	}
	switch {
	case record.Format > format:
		return nil, fmt.Errorf("the directory was created by a newer version (format %d; this version supports %d): "+
			"run that version, or choose another directory with --dir", record.Format, format)
	case record.Format >= 1 && record.Format < format:
		return nil, errOldFormat
	case record.Format != format, record.Validators < 1, record.Validators > MaxValidators:
		return nil, fmt.Errorf("%s is damaged: remove the directory to start over", path)
	}
	return &record, nil
}

// Home returns a validator's home directory.
func (f *Files) Home(validator int) nodehome.Dir {
	return nodehome.Dir(filepath.Join(f.Dir, nodePrefix+strconv.Itoa(validator)))
}

// create replaces the directory's contents with a new network. As in production, each validator is a
// member, and the genesis document is built from their cards.
func (f *Files) create(l Network) error {
	if err := f.clear(); err != nil {
		return err
	}
	record := recordContent{Format: format, NetworkID: fmt.Sprintf("devnet-%08x", rand.Uint32()), Validators: l.Validators}
	founding := initialState(record.NetworkID)
	founding.Protocol = cmp.Or(l.Protocol, ledger.Protocol)
	for i := range l.Validators {
		c, err := f.CreateMember(i, l.Address(i, PeerPorts), record.NetworkID)
		if err != nil {
			return err
		}
		founding.Cards = append(founding.Cards, c)
	}
	document, err := founding.Document()
	if err != nil {
		return err
	}
	for i := range l.Validators {
		if err := atomicfile.WriteFile(f.Home(i).GenesisFile(), 0o644, document); err != nil {
			return err
		}
	}
	return nodehome.WriteJSON(filepath.Join(f.Dir, RecordFile), 0o644, record)
}

// CreateMember creates validator i's home directory and admin key, and returns its card.
func (f *Files) CreateMember(i int, address, networkID string) (*card.Card, error) {
	home := f.Home(i)
	admin := DeriveKeys(FirstAdmin+uint32(i), 1)[0]
	organisation := nodehome.Organisation{Name: "Devnet " + strconv.Itoa(i+1), Admin: admin.Address()}
	identity, err := nodehome.InitMember(home, config.Default(), organisation, func(dir string) error {
		return atomicfile.WriteFile(filepath.Join(dir, AdminFile), 0o600, []byte(hex.EncodeToString(admin.Bytes())+"\n"))
	})
	if err != nil {
		return nil, err
	}
	f.Identities = append(f.Identities, identity)
	return nodehome.SignCard(home, card.Card{
		Name: organisation.Name, Address: address, Roles: []string{"validator", "issuer", "registrar"},
		Power: card.DefaultPower, NetworkID: networkID, Time: ledger.UnixTime(time.Now().Unix()),
	}, admin)
}

func (f *Files) readIdentities(validators int) error {
	for i := range validators {
		identity, err := nodehome.ReadIdentity(f.Home(i))
		if err != nil {
			return err
		}
		f.Identities = append(f.Identities, identity)
	}
	return nil
}

// initialState returns a devnet's parameters, assets, accounts and balances.
func initialState(networkID string) genesis.Founding {
	f := genesis.Founding{NetworkID: networkID, Settlement: Assets[0].Symbol, Params: ledger.NewGenesisParams(ledger.DefaultParams())}
	f.Params.AccountPolicy = ledger.PolicyOpen.String()
	keys := Keys()
	for _, key := range keys {
		f.Accounts = append(f.Accounts, ledger.GenesisAccount{Address: key.Address()})
	}
	for _, a := range Assets {
		f.Assets = append(f.Assets, ledger.GenesisAsset{
			Symbol: a.Symbol, Name: a.name, Decimals: a.Decimals, Issuer: keys[0].Address(),
		})
		amount, _ := ledger.ParseAmount(a.balance) // a constant, far below 2^128
		for _, key := range keys {
			f.Balances = append(f.Balances, ledger.GenesisBalance{Account: key.Address(), Symbol: a.Symbol, Amount: amount})
		}
	}
	return f
}

// Keys returns the private keys of the funded accounts, in derivation order.
func Keys() []*crypto.PrivateKey { return DeriveKeys(0, Accounts) }

// DeriveKeys returns `count` consecutive keys of Mnemonic, starting at index `first`. It panics if an index exceeds
// mnemonic.MaxIndex.
func DeriveKeys(first uint32, count int) []*crypto.PrivateKey {
	keys := make([]*crypto.PrivateKey, count)
	for i := range keys {
		key, err := mnemonic.Derive(Mnemonic, "", first+uint32(i))
		if err != nil {
			panic("devnet: cannot derive keys from the built-in mnemonic: " + err.Error())
		}
		keys[i] = key
	}
	return keys
}
