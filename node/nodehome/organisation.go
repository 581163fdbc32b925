package nodehome

import (
	stdcrypto "crypto"
	stded25519 "crypto/ed25519"
	"fmt"
	"os"
	"path/filepath"

	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/config/jsonfile"
	"github.com/tallystick/tallystick/config/textfile"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/card"
)

// Organisation is whose node a home is: the content of member.json.
type Organisation struct {
	Name  string         `json:"name"`
	Admin crypto.Address `json:"admin"` // of its admin account
}

// MemberFile says whose node it is.
func (h Dir) MemberFile() string { return filepath.Join(string(h), "member.json") }

// InitMember is Init for the node of an organisation. keep stores the
// organisation's admin key in a directory, and is called when it is known that
// nothing stands in the way.
func InitMember(home Dir, c config.Config, o Organisation, keep func(dir string) error) (Identity, error) {
	return initHome(home, c, func() error {
		if err := keep(home.KeysDir()); err != nil {
			return err
		}
		return WriteJSON(home.MemberFile(), 0o644, o)
	})
}

// ReadOrganisation reads whose node a home is. The error wraps fs.ErrNotExist
// where the home does not say.
func ReadOrganisation(home Dir) (o Organisation, err error) {
	data, err := os.ReadFile(home.MemberFile())
	if err != nil {
		return o, err
	}
	data = textfile.Plain(data)
	if err := jsonfile.Unmarshal(data, &o); err != nil {
		return o, fmt.Errorf("%s: %w", home.MemberFile(), err)
	}
	return o, nil
}

// CheckName refuses a text that cannot be a member's name.
func CheckName(name string) error {
	return (&ledger.GenesisMember{Name: name}).Check()
}

// SignCard makes the card c with the keys in home, and the admin key.
func SignCard(home Dir, c card.Card, admin *crypto.PrivateKey) (*card.Card, error) {
	validator, err := readValidatorKey(home)
	if err != nil {
		return nil, err
	}
	return SignCardBy(home, c, admin, stded25519.PrivateKey(validator.PrivKey.Bytes()))
}

// SignCardBy is SignCard for a validator key that is elsewhere.
func SignCardBy(home Dir, c card.Card, admin *crypto.PrivateKey, validator stdcrypto.Signer) (*card.Card, error) {
	node, err := ReadNodeKey(home)
	if err != nil {
		return nil, err
	}
	return c.Sign(card.Keys{Admin: admin, Consensus: validator, Node: stded25519.PrivateKey(node.PrivKey.Bytes())})
}
