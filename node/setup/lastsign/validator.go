package lastsign

import (
	"errors"

	cometcrypto "github.com/cometbft/cometbft/crypto"
	"github.com/cometbft/cometbft/crypto/ed25519"
	"github.com/cometbft/cometbft/privval"

	"github.com/tallystick/tallystick/node/setup/nodehome"
)

// LoadValidator loads the consensus key and its last-sign state. If the state file is missing,
// empty or damaged, as after a power failure, the returned state is empty and the error `lost`
// gives the reason. CometBFT's loader is not used because it exits the process on errors and
// rejects files with a byte-order mark.
func LoadValidator(home nodehome.Dir) (validator *privval.FilePV, lost, err error) {
	key, err := nodehome.ReadValidatorKey(home)
	if err != nil {
		return nil, nil, err
	}
	return loadRecord(home, key.PrivKey)
}

// LoadWithoutKey loads only the last-sign state, for a remote signer with the given public key. The returned
// validator cannot sign.
func LoadWithoutKey(home nodehome.Dir, public []byte) (validator *privval.FilePV, lost, err error) {
	return loadRecord(home, publicOnlyKey{ed25519.PubKey(public)})
}

// publicOnlyKey is a placeholder for a private key that a remote signer holds.
type publicOnlyKey struct{ public ed25519.PubKey }

func (publicOnlyKey) Bytes() []byte { return nil }

func (publicOnlyKey) Sign([]byte) ([]byte, error) {
	return nil, errors.New("the private key is held by a remote signer")
}

func (k publicOnlyKey) PubKey() cometcrypto.PubKey { return k.public }

func (publicOnlyKey) Equals(cometcrypto.PrivKey) bool { return false }

func (publicOnlyKey) Type() string { return ed25519.KeyType }

func loadRecord(home nodehome.Dir, key cometcrypto.PrivKey) (validator *privval.FilePV, lost, err error) {
	path := home.ValidatorStateFile()
	validator = privval.NewFilePV(key, home.ValidatorKeyFile(), path)
	record, lost, err := Read(path)
	if err != nil {
		return nil, nil, err
	}
	last := &validator.LastSignState
	last.Height = record.Height
	last.Round = record.Round
	last.Step = record.Step
	last.Signature, last.SignBytes = record.Signature, record.SignBytes
	return validator, lost, nil
}
