//go:build cgo

package pkcs11

import (
	"fmt"

	"github.com/miekg/pkcs11"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/internal/signerprogram"
	"github.com/tallystick/tallystick/node/validator/remotesigner"
)

var secp256k1 = algorithm{
	name: "secp256k1", keyType: pkcs11.CKK_EC, generate: pkcs11.CKM_EC_KEY_PAIR_GEN, sign: pkcs11.CKM_ECDSA, publicSize: 65,
	curves: [][]byte{{0x06, 5, 0x2b, 0x81, 0x04, 0x00, 0x0a}}, // 1.3.132.0.10
}

// OpenAccountKey opens a secp256k1 key, or generates it if create is set. Its signatures are r ‖ s, and s may be high.
func OpenAccountKey(m remotesigner.Module, create bool) (signerprogram.Key, error) {
	k, err := open(m, secp256k1, create)
	if err != nil {
		return signerprogram.Key{}, err
	}
	address, err := crypto.AddressFromPublicKey(k.public)
	if err != nil { // CKK_EC covers other curves too, such as P-256
		return signerprogram.Key{}, openError(m, fmt.Errorf("not a secp256k1 key: %w", err))
	}
	return signerprogram.Key{Address: address, Sign: func(digest crypto.Hash) ([]byte, error) { return k.sign(digest[:]) }}, nil
}
