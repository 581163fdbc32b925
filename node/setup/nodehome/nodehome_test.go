package nodehome

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	cometjson "github.com/cometbft/cometbft/libs/json"

	"github.com/tallystick/tallystick/config"
)

func TestInitCreatesConfigurationAndPrivateKeyFiles(t *testing.T) {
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
	if _, err := ReadValidatorKey(home); err != nil {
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

func TestInitNeverOverwritesAnExistingFile(t *testing.T) {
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

func TestInitFailsIfTheDirectoryCannotBeCreated(t *testing.T) {
	file := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(file, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := Init(Dir(filepath.Join(file, "home")), config.Default()); err == nil {
		t.Error("a home was made inside a file")
	}
}

func TestMismatchedValidatorKeyPairIsRejected(t *testing.T) {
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
	if _, err := ReadValidatorKey(home); err == nil || !strings.Contains(err.Error(), "does not match priv_key") {
		t.Errorf("got %v", err)
	}
}
