package lastsign

import (
	"encoding/base64"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"github.com/cometbft/cometbft/privval"

	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/node/setup/nodehome"
)

// A damaged or missing key file returns an error that names the file, without a panic or an exit.
func TestDamagedKeyFileIsNamedInTheError(t *testing.T) {
	const private = `{"priv_key":{"type":"tendermint/PrivKeyEd25519","value":"%s"}}`
	short, halves := base64.StdEncoding.EncodeToString([]byte("abc")), base64.StdEncoding.EncodeToString(make([]byte, 64))
	for _, file := range []func(nodehome.Dir) string{nodehome.Dir.NodeKeyFile, nodehome.Dir.ValidatorKeyFile, nodehome.Dir.ValidatorStateFile} {
		for _, damage := range []string{"", "{", "[]", "null", `{"priv_key":null}`, `{"priv_key":{"type":"x","value":"y"}}`, "missing",
			fmt.Sprintf(private, ""), fmt.Sprintf(private, short), fmt.Sprintf(private, halves),
			`{"priv_key":{"type":"tendermint/PrivKeySecp256k1","value":"` + short + `"}}`} {
			home := nodehome.Dir(t.TempDir())
			if _, err := nodehome.Init(home, config.Default()); err != nil {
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
			_, first := nodehome.ReadNodeKey(home)
			_, lost, second := LoadValidator(home)
			err := errors.Join(first, second)
			isState := path == home.ValidatorStateFile()
			if isState && (damage == "null" || strings.HasPrefix(damage, `{"priv_key"`)) {
				continue // this JSON decodes as a valid, empty last-sign state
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

func TestKeyAndLastSignFilesAreReadableWithABOMAndCRLF(t *testing.T) {
	home := nodehome.Dir(t.TempDir())
	want, err := nodehome.Init(home, config.Default())
	if err != nil {
		t.Fatal(err)
	}
	validator, _, err := LoadValidator(home)
	if err != nil {
		t.Fatal(err)
	}
	validator.LastSignState.Height = 7
	validator.LastSignState.Round = 1
	validator.LastSignState.Step = 2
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
	if got, err := nodehome.ReadIdentity(home); err != nil || got.NodeID != want.NodeID || got.ValidatorAddress != want.ValidatorAddress {
		t.Errorf("got %+v, %v, want %+v", got, err, want)
	}
	got, lost, err := LoadValidator(home)
	if lost != nil || err != nil || !reflect.DeepEqual(got, validator) {
		t.Errorf("got %v, lost %v, %v; want %v", got, lost, err, validator)
	}
}

func TestNewValidatorKeyFileMatchesCometBFTsFormat(t *testing.T) {
	home := nodehome.Dir(t.TempDir())
	if _, err := nodehome.Init(home, config.Default()); err != nil {
		t.Fatal(err)
	}
	ours, err := os.ReadFile(home.ValidatorKeyFile())
	if err != nil {
		t.Fatal(err)
	}
	privval.LoadFilePV(home.ValidatorKeyFile(), home.ValidatorStateFile()).Key.Save()
	if theirs, err := os.ReadFile(home.ValidatorKeyFile()); err != nil || string(theirs) != string(ours) {
		t.Errorf("Init wrote %s, but CometBFT writes %s (%v)", ours, theirs, err)
	}
}
