//go:build cgo

package pkcs11

import (
	"bytes"
	"crypto"
	"crypto/ed25519"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/miekg/pkcs11"

	"github.com/tallystick/tallystick/config/textfile"
	"github.com/tallystick/tallystick/node/validator/remotesigner"
)

// These PKCS #11 3.0 constants are missing from the Go library.
const (
	keyEdwards      = 0x40   // CKK_EC_EDWARDS
	generateEdwards = 0x1055 // CKM_EC_EDWARDS_KEY_PAIR_GEN
	signEdwards     = 0x1057 // CKM_EDDSA
)

// curves are the two DER encodings that identify the Ed25519 curve. Most HSMs accept only one of them.
var curves = [][]byte{
	append([]byte{0x13, 12}, "edwards25519"...), // by name
	{0x06, 3, 0x2b, 0x65, 0x70},                 // 1.3.101.112
}

// key is a private key in a logged-in session.
type key struct {
	context *pkcs11.Ctx
	session pkcs11.SessionHandle
	private pkcs11.ObjectHandle
	public  ed25519.PublicKey
	name    string
}

// Public implements crypto.Signer.
func (k *key) Public() crypto.PublicKey { return k.public }

// Sign implements crypto.Signer. The message must not be prehashed.
func (k *key) Sign(_ io.Reader, message []byte, o crypto.SignerOpts) ([]byte, error) {
	if o.HashFunc() != 0 {
		return nil, errors.New("pkcs11: Ed25519 signs messages, not hashes")
	}
	signature, err := withTimeout(callTimeout, func() ([]byte, error) {
		if err := k.context.SignInit(k.session, []*pkcs11.Mechanism{pkcs11.NewMechanism(signEdwards, nil)}, k.private); err != nil {
			return nil, err
		}
		return k.context.Sign(k.session, message)
	})
	if err != nil {
		return nil, fmt.Errorf("%s: %w", k.name, err)
	}
	return signature, nil
}

// Open implements remotesigner.Modules.
func (Modules) Open(m remotesigner.Module) (crypto.Signer, error) {
	return open(m, func(k *key) error { return k.find(m.Label) })
}

// Create implements remotesigner.Modules.
func (Modules) Create(m remotesigner.Module) (crypto.Signer, error) {
	return open(m, func(k *key) error {
		err := k.find(m.Label)
		switch {
		case err == nil:
			return remotesigner.ErrKeyExists
		case errors.Is(err, errNoKey):
			return k.generate(m.Label)
		}
		return err
	})
}

// open logs in to an HSM and calls the `get` function to select a key.
func open(m remotesigner.Module, get func(*key) error) (crypto.Signer, error) {
	k, err := withTimeout(callTimeout, func() (*key, error) {
		k, err := connect(m)
		if err == nil {
			err = get(k)
		}
		if err != nil && k != nil {
			_ = k.context.Finalize() // report the earlier error instead
			k.context.Destroy()
		}
		return k, err
	})
	if err != nil {
		return nil, openError(m, err)
	}
	return k, nil
}

// openError adds the HSM's name to err. The result wraps ErrHSMUnavailable if it is safe to retry by restarting the signer.
func openError(m remotesigner.Module, err error) error {
	if _, is := errors.AsType[pkcs11.Error](err); is && !errors.Is(err, errLogin) {
		err = fmt.Errorf("%w: %w", remotesigner.ErrHSMUnavailable, err)
	}
	return fmt.Errorf("HSM %s, token %q, key %q: %w", m.Library, m.Token, m.Label, err)
}

// connect logs in to a token.
func connect(m remotesigner.Module) (*key, error) {
	pin, err := textfile.Read(m.PINFile, textfile.MaxBytes)
	if err != nil {
		return nil, fmt.Errorf("read the PIN: %w", err)
	}
	line, _, _ := bytes.Cut(textfile.Plain(pin), []byte("\n"))
	if _, err := os.Stat(m.Library); err != nil {
		return nil, err
	}
	k := &key{context: pkcs11.New(m.Library), name: fmt.Sprintf("HSM %s, token %q", m.Library, m.Token)}
	if k.context == nil {
		return nil, errors.New("the file cannot be loaded as a PKCS #11 library")
	}
	if err := k.context.Initialize(); err != nil {
		k.context.Destroy()
		return nil, err
	}
	slot, err := k.slot(m.Token)
	if err != nil {
		return k, err
	}
	if k.session, err = k.context.OpenSession(slot, pkcs11.CKF_SERIAL_SESSION|pkcs11.CKF_RW_SESSION); err != nil {
		return k, err
	}
	return k, loginError(k.context.Login(k.session, pkcs11.CKU_USER, string(bytes.TrimSpace(line))), m.PINFile)
}

// slot returns the slot that contains the token with the given label.
func (k *key) slot(label string) (uint, error) {
	slots, err := k.context.GetSlotList(true)
	if err != nil {
		return 0, err
	}
	found := []string{}
	for _, slot := range slots {
		token, err := k.context.GetTokenInfo(slot)
		if err != nil {
			return 0, err
		}
		if token.Label == label {
			return slot, nil
		}
		if token.Label != "" {
			found = append(found, token.Label)
		}
	}
	if len(found) == 0 {
		return 0, fmt.Errorf("%w: no token is present", remotesigner.ErrHSMUnavailable)
	}
	return 0, fmt.Errorf("the HSM has no token with that label; its tokens are %q", found)
}

// find finds a key by its label.
func (k *key) find(label string) error {
	private, err := k.object(pkcs11.CKO_PRIVATE_KEY, label)
	if err != nil {
		return err
	}
	public, err := k.object(pkcs11.CKO_PUBLIC_KEY, label)
	if err != nil {
		return err
	}
	k.private = private
	return k.read(public)
}

// object returns the only Ed25519 key with the given class and label.
func (k *key) object(class uint, label string) (pkcs11.ObjectHandle, error) {
	err := k.context.FindObjectsInit(k.session, []*pkcs11.Attribute{
		pkcs11.NewAttribute(pkcs11.CKA_CLASS, class), pkcs11.NewAttribute(pkcs11.CKA_KEY_TYPE, keyEdwards), pkcs11.NewAttribute(pkcs11.CKA_LABEL, label),
	})
	if err != nil {
		return 0, err
	}
	found, _, err := k.context.FindObjects(k.session, 2)
	if err := errors.Join(err, k.context.FindObjectsFinal(k.session)); err != nil {
		return 0, err
	}
	switch len(found) {
	case 0:
		return 0, errNoKey
	case 1:
		return found[0], nil
	}
	return 0, errors.New("the token has several Ed25519 keys with that label")
}

// read reads the 32-byte public key, which may be wrapped in an OCTET STRING.
func (k *key) read(public pkcs11.ObjectHandle) error {
	values, err := k.context.GetAttributeValue(k.session, public, []*pkcs11.Attribute{pkcs11.NewAttribute(pkcs11.CKA_EC_POINT, nil)})
	if err != nil {
		return err
	}
	point := values[0].Value
	if len(point) == 2+ed25519.PublicKeySize && point[0] == 0x04 && point[1] == ed25519.PublicKeySize {
		point = point[2:]
	}
	if len(point) != ed25519.PublicKeySize {
		return fmt.Errorf("the public key has %d bytes, want %d", len(point), ed25519.PublicKeySize)
	}
	k.public = point
	return nil
}

// generate creates a key that cannot be exported from the HSM.
func (k *key) generate(label string) error {
	id := make([]byte, 8)
	_, _ = rand.Read(id) // never fails
	common := []*pkcs11.Attribute{
		pkcs11.NewAttribute(pkcs11.CKA_TOKEN, true), pkcs11.NewAttribute(pkcs11.CKA_LABEL, label), pkcs11.NewAttribute(pkcs11.CKA_ID, id),
		pkcs11.NewAttribute(pkcs11.CKA_KEY_TYPE, keyEdwards),
	}
	private := append(common[:len(common):len(common)],
		pkcs11.NewAttribute(pkcs11.CKA_CLASS, pkcs11.CKO_PRIVATE_KEY), pkcs11.NewAttribute(pkcs11.CKA_PRIVATE, true),
		pkcs11.NewAttribute(pkcs11.CKA_SIGN, true), pkcs11.NewAttribute(pkcs11.CKA_SENSITIVE, true), pkcs11.NewAttribute(pkcs11.CKA_EXTRACTABLE, false))
	var problems []error
	for _, curve := range curves {
		public := append(common[:len(common):len(common)],
			pkcs11.NewAttribute(pkcs11.CKA_CLASS, pkcs11.CKO_PUBLIC_KEY), pkcs11.NewAttribute(pkcs11.CKA_VERIFY, true), pkcs11.NewAttribute(pkcs11.CKA_EC_PARAMS, curve))
		publicHandle, privateHandle, err := k.context.GenerateKeyPair(k.session, []*pkcs11.Mechanism{pkcs11.NewMechanism(generateEdwards, nil)}, public, private)
		if err == nil {
			k.private = privateHandle
			return k.read(publicHandle)
		}
		problems = append(problems, err)
	}
	return fmt.Errorf("generate an Ed25519 key: %w", errors.Join(problems...))
}
