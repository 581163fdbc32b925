//go:build cgo

package pkcs11

import (
	"bytes"
	"cmp"
	"crypto"
	"crypto/ed25519"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/miekg/pkcs11"

	"github.com/tallystick/tallystick/internal/textfile"
	"github.com/tallystick/tallystick/node/validator/remotesigner"
)

// algorithm describes one kind of key to an HSM.
type algorithm struct {
	name           string
	keyType        uint
	generate, sign uint     // mechanisms
	curves         [][]byte // the DER encodings that identify the curve; an HSM may accept only one of them
	publicSize     int      // in bytes
}

// edwards uses PKCS #11 3.0 constants that are missing from the Go library.
var edwards = algorithm{
	name:     "Ed25519",
	keyType:  0x40,   // CKK_EC_EDWARDS
	generate: 0x1055, // CKM_EC_EDWARDS_KEY_PAIR_GEN
	sign:     0x1057, // CKM_EDDSA
	curves: [][]byte{
		append([]byte{0x13, 12}, "edwards25519"...), // by name
		{0x06, 3, 0x2b, 0x65, 0x70},                 // 1.3.101.112
	},
	publicSize: ed25519.PublicKeySize,
}

// key is a private key in a logged-in session.
type key struct {
	context   *pkcs11.Ctx
	session   pkcs11.SessionHandle
	algorithm algorithm
	private   pkcs11.ObjectHandle
	public    []byte
	name      string
	guessed   bool // several tokens have the label, and none of them stood out as the key's
}

// consensusKey is an Ed25519 key.
type consensusKey struct{ *key }

// Public implements crypto.Signer.
func (k consensusKey) Public() crypto.PublicKey { return ed25519.PublicKey(k.public) }

// Sign implements crypto.Signer. The message must not be prehashed.
func (k consensusKey) Sign(_ io.Reader, message []byte, o crypto.SignerOpts) ([]byte, error) {
	if o.HashFunc() != 0 {
		return nil, errors.New("pkcs11: Ed25519 signs messages, not hashes")
	}
	return k.sign(message)
}

func (k *key) sign(message []byte) ([]byte, error) {
	signature, err := withTimeout(callTimeout, func() ([]byte, error) {
		if err := k.context.SignInit(k.session, []*pkcs11.Mechanism{pkcs11.NewMechanism(k.algorithm.sign, nil)}, k.private); err != nil {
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
func (Modules) Open(m remotesigner.Module) (crypto.Signer, error) { return openConsensusKey(m, false) }

// Create implements remotesigner.Modules.
func (Modules) Create(m remotesigner.Module) (crypto.Signer, error) { return openConsensusKey(m, true) }

func openConsensusKey(m remotesigner.Module, create bool) (crypto.Signer, error) {
	k, err := open(m, edwards, create)
	if err != nil {
		return nil, err
	}
	return consensusKey{k}, nil
}

// open logs in to an HSM and finds a key, or generates it if create is set.
func open(m remotesigner.Module, a algorithm, create bool) (*key, error) {
	k, err := withTimeout(callTimeout, func() (*key, error) {
		k, err := connect(m, a, create)
		switch {
		case err != nil:
		case create:
			err = k.create(m.Label)
		default:
			err = k.find(m.Label)
		}
		if err != nil && k != nil {
			if k.guessed {
				err = fmt.Errorf("%w; %w", err, errSeveralTokens)
			}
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

// create generates a key, unless a private or a public key has its label.
func (k *key) create(label string) error {
	for _, class := range []uint{pkcs11.CKO_PRIVATE_KEY, pkcs11.CKO_PUBLIC_KEY} {
		if _, err := k.object(class, label); !errors.Is(err, noKeyError(k.algorithm.name)) {
			return cmp.Or(err, remotesigner.ErrKeyExists)
		}
	}
	return k.generate(label)
}

// openError adds the HSM's name to err. The result wraps ErrHSMUnavailable if it is safe to retry by restarting the signer.
func openError(m remotesigner.Module, err error) error {
	if _, is := errors.AsType[pkcs11.Error](err); is && !errors.Is(err, errLogin) {
		err = fmt.Errorf("%w: %w", remotesigner.ErrHSMUnavailable, err)
	}
	return fmt.Errorf("HSM %s, token %q, key %q: %w", m.Library, m.Token, m.Label, err)
}

// noKeyError is the name of an algorithm for which a token has no key with the requested label.
type noKeyError string

func (e noKeyError) Error() string { return "the token has no " + string(e) + " key with that label" }

// connect logs in to a token.
func connect(m remotesigner.Module, a algorithm, create bool) (*key, error) {
	pin, err := textfile.Read(m.PINFile, textfile.MaxBytes)
	if err != nil {
		return nil, fmt.Errorf("read the PIN: %w", err)
	}
	line, _, _ := bytes.Cut(textfile.Plain(pin), []byte("\n"))
	if bytes.IndexByte(line, 0) >= 0 { // a wrong PIN counts towards locking the token
		return nil, fmt.Errorf("the PIN in %s has zero bytes, so %s", m.PINFile, textfile.ZeroBytesCause)
	}
	if _, err := os.Stat(m.Library); err != nil {
		return nil, err
	}
	k := &key{context: pkcs11.New(m.Library), algorithm: a, name: fmt.Sprintf("HSM %s, token %q", m.Library, m.Token)}
	if k.context == nil {
		return nil, errors.New("the file cannot be loaded as a PKCS #11 library")
	}
	if err := k.context.Initialize(); err != nil {
		k.context.Destroy()
		return nil, err
	}
	slot, err := k.slot(m, create)
	if err != nil {
		return k, err
	}
	if k.session, err = k.context.OpenSession(slot, pkcs11.CKF_SERIAL_SESSION|pkcs11.CKF_RW_SESSION); err != nil {
		return k, err
	}
	return k, loginError(k.context.Login(k.session, pkcs11.CKU_USER, string(bytes.TrimSpace(line))), m.PINFile)
}

// find finds a key by its label.
func (k *key) find(label string) error {
	private, err := k.object(pkcs11.CKO_PRIVATE_KEY, label)
	if err != nil {
		return err
	}
	public, err := k.object(pkcs11.CKO_PUBLIC_KEY, label)
	if err != nil {
		return fmt.Errorf("find the public half of the private key: %w", err)
	}
	k.private = private
	return k.read(public)
}

// object returns the only key of k's type with the given class and label.
func (k *key) object(class uint, label string) (pkcs11.ObjectHandle, error) {
	err := k.context.FindObjectsInit(k.session, []*pkcs11.Attribute{
		pkcs11.NewAttribute(pkcs11.CKA_CLASS, class),
		pkcs11.NewAttribute(pkcs11.CKA_KEY_TYPE, k.algorithm.keyType),
		pkcs11.NewAttribute(pkcs11.CKA_LABEL, label),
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
		return 0, noKeyError(k.algorithm.name)
	case 1:
		return found[0], nil
	}
	return 0, fmt.Errorf("the token has several %s keys with that label", k.algorithm.name)
}

// read reads the public key, which may be wrapped in an OCTET STRING.
func (k *key) read(public pkcs11.ObjectHandle) error {
	values, err := k.context.GetAttributeValue(k.session, public, []*pkcs11.Attribute{pkcs11.NewAttribute(pkcs11.CKA_EC_POINT, nil)})
	if err != nil {
		return err
	}
	point, size := values[0].Value, k.algorithm.publicSize
	if len(point) == 2+size && point[0] == 0x04 && int(point[1]) == size {
		point = point[2:]
	}
	if len(point) != size {
		return fmt.Errorf("the public key has %d bytes, want %d", len(point), size)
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
		pkcs11.NewAttribute(pkcs11.CKA_KEY_TYPE, k.algorithm.keyType),
	}
	private := append(common[:len(common):len(common)],
		pkcs11.NewAttribute(pkcs11.CKA_CLASS, pkcs11.CKO_PRIVATE_KEY), pkcs11.NewAttribute(pkcs11.CKA_PRIVATE, true),
		pkcs11.NewAttribute(pkcs11.CKA_SIGN, true), pkcs11.NewAttribute(pkcs11.CKA_SENSITIVE, true), pkcs11.NewAttribute(pkcs11.CKA_EXTRACTABLE, false))
	var problems []error
	for _, curve := range k.algorithm.curves {
		public := append(common[:len(common):len(common)],
			pkcs11.NewAttribute(pkcs11.CKA_CLASS, pkcs11.CKO_PUBLIC_KEY),
			pkcs11.NewAttribute(pkcs11.CKA_VERIFY, true),
			pkcs11.NewAttribute(pkcs11.CKA_EC_PARAMS, curve))
		publicHandle, privateHandle, err := k.context.GenerateKeyPair(k.session,
			[]*pkcs11.Mechanism{pkcs11.NewMechanism(k.algorithm.generate, nil)}, public, private)
		if err == nil {
			k.private = privateHandle
			return k.read(publicHandle)
		}
		problems = append(problems, err)
	}
	return fmt.Errorf("generate the %s key: %w", k.algorithm.name, errors.Join(problems...))
}
