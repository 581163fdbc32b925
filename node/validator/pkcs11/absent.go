//go:build !cgo

package pkcs11

import (
	"crypto"
	"errors"

	"github.com/tallystick/tallystick/internal/signerprogram"
	"github.com/tallystick/tallystick/node/validator/remotesigner"
)

var errNoCgo = errors.New("this binary was built without cgo and cannot use an HSM: rebuild it with CGO_ENABLED=1")

// Open implements remotesigner.Modules.
func (Modules) Open(remotesigner.Module) (crypto.Signer, error) { return nil, errNoCgo }

// Create implements remotesigner.Modules.
func (Modules) Create(remotesigner.Module) (crypto.Signer, error) { return nil, errNoCgo }

// OpenAccountKey always fails.
func OpenAccountKey(remotesigner.Module, bool) (signerprogram.Key, error) {
	return signerprogram.Key{}, errNoCgo
}
