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
	"github.com/tallystick/tallystick/node/remotesigner"
)

// What PKCS #11 3.0 has and the library does not name.
const (
	keyEdwards      = 0x40   // CKK_EC_EDWARDS
	generateEdwards = 0x1055 // CKM_EC_EDWARDS_KEY_PAIR_GEN
	signEdwards     = 0x1057 // CKM_EDDSA
)

// curves are the two ways to name the curve, in DER: most modules take one of them.
var curves = [][]byte{
	append([]byte{0x13, 12}, "edwards25519"...), // its name
	{0x06, 3, 0x2b, 0x65, 0x70},                 // 1.3.101.112
}

// key is a private key in a session that is logged in.
type key struct {
	context *pkcs11.Ctx
	session pkcs11.SessionHandle
	private pkcs11.ObjectHandle
	public  ed25519.PublicKey
	name    string
}

// Public implements crypto.Signer.
func (k *key) Public() crypto.PublicKey { return k.public }

// Sign implements crypto.Signer, of messages and not of their hashes.
func (k *key) Sign(_ io.Reader, message []byte, o crypto.SignerOpts) ([]byte, error) {
	if o.HashFunc() != 0 {
		return nil, errors.New("pkcs11: Ed25519 signs messages, not hashes")
	}
	signature, err := within(answerWithin, func() ([]byte, error) {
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

// open logs in to an HSM and calls get to select a key.
func open(m remotesigner.Module, get func(*key) error) (crypto.Signer, error) {
	k, err := within(answerWithin, func() (*key, error) {
		k, err := connect(m)
		if err == nil {
			err = get(k)
		}
		if err != nil && k != nil {
			_ = k.context.Finalize() // there is an error already
			k.context.Destroy()
		}
		return k, err
	})
	if err != nil {
		return nil, openError(m, err)
	}
	return k, nil
}

// openError names the HSM, and marks the failures after which a restart is safe.
func openError(m remotesigner.Module, err error) error {
	if _, is := errors.AsType[pkcs11.Error](err); is && !errors.Is(err, errLogin) {
		err = fmt.Errorf("%w: %w", remotesigner.ErrModuleAway, err)
	}
	return fmt.Errorf("hardware module %s, token %q, key %q: %w", m.Library, m.Token, m.Label, err)
}

// connect logs in to a token.
func connect(m remotesigner.Module) (*key, error) {
	pin, err := os.ReadFile(m.PINFile)
	if err != nil {
		return nil, fmt.Errorf("read the PIN: %w", err)
	}
	line, _, _ := bytes.Cut(textfile.Plain(pin), []byte("\n"))
	if _, err := os.Stat(m.Library); err != nil {
		return nil, err
	}
	k := &key{context: pkcs11.New(m.Library), name: fmt.Sprintf("hardware module %s, token %q", m.Library, m.Token)}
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

// slot is that with the token of a label.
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
		return 0, fmt.Errorf("%w: it has no token", remotesigner.ErrModuleAway)
	}
	return 0, fmt.Errorf("the module has no such token; it has %q", found)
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

// object is the one Ed25519 key of a class and label.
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
	return 0, errors.New("the token has several Ed25519 keys of that label")
}

// read reads the public key: 32 bytes, in an OCTET STRING or as they are.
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

// generate makes a key that cannot leave the module.
func (k *key) generate(label string) error {
	id := make([]byte, 8)
	_, _ = rand.Read(id) // it never errs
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
		made, secret, err := k.context.GenerateKeyPair(k.session, []*pkcs11.Mechanism{pkcs11.NewMechanism(generateEdwards, nil)}, public, private)
		if err == nil {
			k.private = secret
			return k.read(made)
		}
		problems = append(problems, err)
	}
	return fmt.Errorf("make an Ed25519 key: %w", errors.Join(problems...))
}
