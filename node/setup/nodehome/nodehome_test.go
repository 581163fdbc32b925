package nodehome

import (
	"encoding/base64"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	cometjson "github.com/cometbft/cometbft/libs/json"

	"github.com/tallystick/tallystick/config"
)

func TestInit(t *testing.T) {
	home := Dir(filepath.Join(t.TempDir(), "new", "node"))
	c := config.Default()
	c.Moniker = "bank-a"
	made, err := Init(home, c)
	if err != nil {
		t.Fatal(err)
	}
	read, err := ReadIdentity(home)
	if err != nil {
		t.Fatal(err)
	}
	if made.NodeID != read.NodeID || string(made.ConsensusKey) != string(read.ConsensusKey) ||
		len(made.NodeID) != 40 || len(made.ConsensusKey) != 32 || len(made.ValidatorAddress) != 40 {
		t.Errorf("made %+v, read %+v", made, read)
	}
	if back, err := config.Load(home.ConfigFile()); err != nil || back.Moniker != "bank-a" {
		t.Errorf("configuration: %+v, %v", back, err)
	}
	if _, _, err := LoadValidator(home); err != nil {
		t.Error(err)
	}
	for _, secret := range []string{home.NodeKeyFile(), home.ValidatorKeyFile(), home.KeysDir()} {
		if info, err := os.Stat(secret); err != nil || info.Mode().Perm()&0o077 != 0 {
			t.Errorf("%s can be read by others: %v, %v", secret, info.Mode(), err)
		}
	}
	other, err := Init(Dir(t.TempDir()), c)
	if err != nil || other.NodeID == made.NodeID || string(other.ConsensusKey) == string(made.ConsensusKey) {
		t.Errorf("two nodes have the same key (%v)", err)
	}
}

// Nothing that exists is replaced.
func TestInitRefuses(t *testing.T) {
	for _, file := range []func(Dir) string{Dir.ConfigFile, Dir.NodeKeyFile, Dir.ValidatorKeyFile, Dir.ValidatorStateFile} {
		home := Dir(t.TempDir())
		path := file(home)
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte("precious"), 0o600); err != nil {
			t.Fatal(err)
		}
		if _, err := Init(home, config.Default()); !errors.Is(err, fs.ErrExist) {
			t.Errorf("%s: %v", path, err)
		}
		if data, err := os.ReadFile(path); string(data) != "precious" || err != nil {
			t.Errorf("%s is now %q, %v", path, data, err)
		}
	}
}

func TestInitCannotWrite(t *testing.T) {
	file := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(file, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := Init(Dir(filepath.Join(file, "home")), config.Default()); err == nil {
		t.Error("a home was made inside a file")
	}
}

// A damaged or missing key file is an error that names it, and neither a panic
// nor the end of the process.
func TestDamagedKeys(t *testing.T) {
	const private = `{"priv_key":{"type":"tendermint/PrivKeyEd25519","value":"%s"}}`
	short, halves := base64.StdEncoding.EncodeToString([]byte("abc")), base64.StdEncoding.EncodeToString(make([]byte, 64))
	for _, file := range []func(Dir) string{Dir.NodeKeyFile, Dir.ValidatorKeyFile, Dir.ValidatorStateFile} {
		for _, damage := range []string{"", "{", "[]", "null", `{"priv_key":null}`, `{"priv_key":{"type":"x","value":"y"}}`, "missing",
			fmt.Sprintf(private, ""), fmt.Sprintf(private, short), fmt.Sprintf(private, halves),
			`{"priv_key":{"type":"tendermint/PrivKeySecp256k1","value":"` + short + `"}}`} {
			home := Dir(t.TempDir())
			if _, err := Init(home, config.Default()); err != nil {
				t.Fatal(err)
			}
			path := file(home)
			if err := os.WriteFile(path, []byte(damage), 0o600); err != nil {
				t.Fatal(err)
			}
			if damage == "missing" {
				if err := os.Remove(path); err != nil {
					t.Fatal(err)
				}
			}
			_, first := ReadNodeKey(home)
			_, lost, second := LoadValidator(home)
			err := errors.Join(first, second)
			isState := path == home.ValidatorStateFile()
			if isState && (damage == "null" || strings.HasPrefix(damage, `{"priv_key"`)) {
				continue // reads as a state that has signed nothing
			}
			if isState {
				if lost == nil || !strings.Contains(lost.Error(), path) || err != nil {
					t.Errorf("%s with %q: lost %v, %v", filepath.Base(path), damage, lost, err)
				}
				continue
			}
			if err == nil || !strings.Contains(err.Error(), filepath.Base(path)) {
				t.Errorf("%s with %q: %v", filepath.Base(path), damage, err)
			}
		}
	}
}

// A validator key file whose halves are of two keys is refused.
func TestMixedValidatorKey(t *testing.T) {
	home, other := Dir(t.TempDir()), Dir(t.TempDir())
	for _, h := range []Dir{home, other} {
		if _, err := Init(h, config.Default()); err != nil {
			t.Fatal(err)
		}
	}
	key, err := ReadValidatorKey(home)
	if err != nil {
		t.Fatal(err)
	}
	foreign, err := ReadValidatorKey(other)
	if err != nil {
		t.Fatal(err)
	}
	key.PubKey = foreign.PubKey
	data, err := cometjson.Marshal(key)
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(home.ValidatorKeyFile(), data, 0o600); err != nil {
		t.Fatal(err)
	}
	if _, _, err := LoadValidator(home); err == nil || !strings.Contains(err.Error(), "does not match priv_key") {
		t.Errorf("got %v", err)
	}
}

// Keys and what was signed last are the same however an editor has saved them.
func TestHomeAsItIsSaved(t *testing.T) {
	home := Dir(t.TempDir())
	want, err := Init(home, config.Default())
	if err != nil {
		t.Fatal(err)
	}
	validator, _, err := LoadValidator(home)
	if err != nil {
		t.Fatal(err)
	}
	validator.LastSignState.Height, validator.LastSignState.Round, validator.LastSignState.Step = 7, 1, 2
	validator.LastSignState.Signature, validator.LastSignState.SignBytes = []byte{1}, []byte{2}
	validator.Save()
	for _, path := range []string{home.NodeKeyFile(), home.ValidatorKeyFile(), home.ValidatorStateFile()} {
		data, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte("\ufeff"+strings.ReplaceAll(string(data), "\n", "\r\n")+"\r\n"), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if got, err := ReadIdentity(home); err != nil || got.NodeID != want.NodeID || got.ValidatorAddress != want.ValidatorAddress {
		t.Errorf("got %+v, %v, want %+v", got, err, want)
	}
	got, lost, err := LoadValidator(home)
	if lost != nil || err != nil || !reflect.DeepEqual(got, validator) {
		t.Errorf("got %v, lost %v, %v; want %v", got, lost, err, validator)
	}
}
