package nodehome

import (
	stdcrypto "crypto"
	stded25519 "crypto/ed25519"
	"fmt"
	"path/filepath"

	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/config/jsonfile"
	"github.com/tallystick/tallystick/config/textfile"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/setup/card"
)

// Organisation is the owner of a node, as stored in member.json.
type Organisation struct {
	Name  string         `json:"name"`
	Admin crypto.Address `json:"admin"` // of its admin account
}

// MemberFile stores the node's Organisation.
func (h Dir) MemberFile() string { return filepath.Join(string(h), "member.json") }

// InitMember is Init for an organisation's node. It calls saveAdminKey with the keys directory, after
// checking that the home is unused.
func InitMember(home Dir, c config.Config, o Organisation, saveAdminKey func(dir string) error) (Identity, error) {
	return initHome(home, c, func() error {
		if err := saveAdminKey(home.KeysDir()); err != nil {
			return err
		}
		return WriteJSON(home.MemberFile(), 0o644, o)
	})
}

// ReadOrganisation reads member.json. The error wraps fs.ErrNotExist if the file is missing.
func ReadOrganisation(home Dir) (o Organisation, err error) {
	data, err := textfile.Read(home.MemberFile(), textfile.MaxBytes)
	if err != nil {
		return o, err
	}
	data = textfile.Plain(data)
	if err := jsonfile.Unmarshal(data, &o); err != nil {
		return o, fmt.Errorf("%s: %w", home.MemberFile(), err)
	}
	return o, nil
}

// CheckName validates a member name.
func CheckName(name string) error {
	return (&ledger.GenesisMember{Name: name}).Check()
}

// SignCard signs c with the keys in home and the admin key.
func SignCard(home Dir, c card.Card, admin *crypto.PrivateKey) (*card.Card, error) {
	return SignCardWith(home, c, card.LocalAdmin{PrivateKey: admin}, nil)
}

// SignCardWith is SignCard for keys that may be held elsewhere. If validator is nil, it uses the consensus key in home.
func SignCardWith(home Dir, c card.Card, admin card.AdminKey, validator stdcrypto.Signer) (*card.Card, error) {
	if validator == nil {
		stored, err := ReadValidatorKey(home)
		if err != nil {
			return nil, err
		}
		validator = stded25519.PrivateKey(stored.PrivKey.Bytes())
	}
	node, err := ReadNodeKey(home)
	if err != nil {
		return nil, err
	}
	return c.Sign(card.Keys{Admin: admin, Consensus: validator, Node: stded25519.PrivateKey(node.PrivKey.Bytes())})
}
