package client

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"sync"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/crypto/keystore"
	"github.com/tallystick/tallystick/ledger"
)

// Signer signs for one address. A key in memory (LocalSigner), a key file
// (KeystoreSigner) and a hardware module or key service (ExternalSigner) are
// signers, and so is whatever else implements it.
type Signer interface {
	// Address is the address whose key signs. It is always the same.
	Address() crypto.Address
	// SignDigest signs 32 bytes and returns r ‖ s ‖ v: s in the lower half of the
	// curve's order, v 0 or 1. It may take as long as it needs, a person may have
	// to agree; it returns early, with an error, when ctx ends. It may be called
	// by many goroutines.
	SignDigest(ctx context.Context, digest crypto.Hash) (crypto.Signature, error)
}

// LocalSigner is a key in memory.
type LocalSigner struct{ key *crypto.PrivateKey }

// NewLocalSigner makes a signer of a key.
func NewLocalSigner(key *crypto.PrivateKey) LocalSigner { return LocalSigner{key} }

// Address implements Signer.
func (s LocalSigner) Address() crypto.Address { return s.key.Address() }

// randomizeKey marks the context of a signature for Pay. Unlike an optional method, a
// context value also reaches a LocalSigner inside an application's own Signer.
type randomizeKey struct{}

// SignDigest implements Signer. The signature is deterministic, except within Pay.
func (s LocalSigner) SignDigest(ctx context.Context, digest crypto.Hash) (crypto.Signature, error) {
	if err := ctx.Err(); err != nil {
		return crypto.Signature{}, err
	}
	if ctx.Value(randomizeKey{}) != nil {
		return s.key.SignRandomized(digest), nil
	}
	return s.key.Sign(digest), nil
}

// Sign has every signer sign body under scheme, one after the other, and builds
// the transaction. What a signer answers with is checked: it must be a
// signature of this very body by the signer's own address. The error is an
// *Error, with NameSigner where a signer failed, and that of Rejected where no
// signature could make body right; nobody is asked to sign it then.
func (c *Client) Sign(ctx context.Context, body ledger.Body, scheme ledger.Scheme, signers ...Signer) (*ledger.Tx, error) {
	if e := c.checkBody(&body); e != nil {
		return nil, e
	}
	if len(signers) > ledger.MaxSignatures {
		return nil, Rejected(ledger.CodeTooManySignatures)
	}
	digest := c.network.Digest(&body, scheme)
	signatures := make([]ledger.Signature, len(signers))
	for i, s := range signers {
		signature, err := SignDigest(ctx, s, digest)
		if err != nil {
			return nil, err
		}
		signatures[i] = ledger.Signature{Scheme: scheme, Signature: signature}
	}
	tx, code := ledger.Build(c.network, body, signatures)
	if code != ledger.Applied {
		return nil, Rejected(code)
	}
	return tx, nil
}

// SignDigest has one signer sign, and checks what it answers with. The error is
// an *Error with NameSigner.
func SignDigest(ctx context.Context, s Signer, digest crypto.Hash) (crypto.Signature, error) {
	signature, err := s.SignDigest(ctx, digest)
	if err != nil {
		return crypto.Signature{}, signerError(s, err)
	}
	address, err := crypto.Recover(digest, signature)
	if err == nil && address != s.Address() {
		err = fmt.Errorf("it answered with a signature by %s, or over something else", address)
	}
	if err != nil {
		return crypto.Signature{}, signerError(s, err)
	}
	return signature, nil
}

func signerError(s Signer, err error) *Error {
	if e, is := errors.AsType[*Error](err); is {
		return e
	}
	e := &Error{Name: NameSigner, Message: fmt.Sprintf("the signer of %s: %v", s.Address(), err), cause: err,
		Hint: "nothing was sent"}
	if errors.Is(err, context.DeadlineExceeded) || errors.Is(err, context.Canceled) {
		e.Message = fmt.Sprintf("the signer of %s did not answer in time", s.Address())
		e.Hint = "nothing was sent; what it signs later is worth nothing unless it is sent"
	}
	return e
}

// SignatureForm says how a hardware module or key service writes a signature.
type SignatureForm uint8

// The forms. Neither says who signed, so the ExternalSigner finds that out.
const (
	// FormDER is SEQUENCE { r INTEGER, s INTEGER }: AWS KMS, Google Cloud KMS.
	FormDER SignatureForm = iota
	// FormRS is r ‖ s, 64 bytes: PKCS #11, Azure Key Vault.
	FormRS
)

// SignFunc asks a module or service for the ECDSA signature of a digest, which
// it must sign as it stands and not hash again (CKM_ECDSA; MessageType DIGEST).
type SignFunc func(ctx context.Context, digest crypto.Hash) ([]byte, error)

// ExternalSigner makes a Signer of a hardware module or key service that signs
// with a secp256k1 key and knows nothing of Ethereum.
type ExternalSigner struct {
	address crypto.Address
	form    SignatureForm
	sign    SignFunc
}

// NewExternalSigner makes a signer for the address of the service's key, which
// crypto.AddressFromPKIX tells from its public key. sign may be called by many
// goroutines, and should end with its context; where it does not, the signer
// returns all the same, and what sign says later is dropped.
func NewExternalSigner(address crypto.Address, form SignatureForm, sign SignFunc) *ExternalSigner {
	return &ExternalSigner{address, form, sign}
}

func (s *ExternalSigner) Address() crypto.Address { return s.address }

// SignDigest implements Signer. An answer that is no signature, or one by
// another key or over another digest, is an error; s in the upper half is not.
func (s *ExternalSigner) SignDigest(ctx context.Context, digest crypto.Hash) (crypto.Signature, error) {
	type answer struct {
		bytes []byte
		err   error
	}
	answered := make(chan answer, 1)
	go func() {
		bytes, err := s.sign(ctx, digest)
		answered <- answer{bytes, err}
	}()
	select {
	case <-ctx.Done():
		return crypto.Signature{}, ctx.Err()
	case a := <-answered:
		if a.err != nil {
			return crypto.Signature{}, a.err
		}
		return s.complete(a.bytes, digest)
	}
}

func (s *ExternalSigner) complete(answer []byte, digest crypto.Hash) (crypto.Signature, error) {
	switch s.form {
	case FormDER:
		return crypto.SignatureFromDER(answer, digest, s.address)
	case FormRS:
		if len(answer) != 64 {
			return crypto.Signature{}, fmt.Errorf("signature: %d bytes, want the 64 of r and s", len(answer))
		}
		return crypto.CompleteSignature([32]byte(answer[:32]), [32]byte(answer[32:]), digest, s.address)
	}
	return crypto.Signature{}, fmt.Errorf("signature: no form has the number %d", s.form)
}

// PassphraseFunc gives the passphrase of the key file for an address, perhaps
// by asking a person, who is told what for. It ends with ctx.
type PassphraseFunc func(ctx context.Context, address crypto.Address) (string, error)

// KeystoreSigner signs with the key in an encrypted key file. The file is
// decrypted when something is first to be signed, and the key is kept in memory
// until Lock.
type KeystoreSigner struct {
	path    string
	data    []byte
	address crypto.Address
	ask     PassphraseFunc

	mu  sync.Mutex         // one goroutine at a time asks; guards key
	key *crypto.PrivateKey // nil while locked
}

// OpenKeystore reads a key file and does not decrypt it. The file must name its
// address, as those of every wallet do, unless address gives it; both must be
// the same where both are given.
func OpenKeystore(path string, address crypto.Address, ask PassphraseFunc) (*KeystoreSigner, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, fmt.Errorf("open key file: %w", err)
	}
	defer file.Close()
	data, err := io.ReadAll(io.LimitReader(file, keystore.MaxFileSize+1))
	if err != nil {
		return nil, fmt.Errorf("read key file: %w", err)
	}
	named, err := keystore.Address(data)
	switch {
	case err != nil:
		return nil, fmt.Errorf("%s: %w", path, err)
	case named.IsZero() && address.IsZero():
		return nil, fmt.Errorf("%s names no address: say which it is for", path)
	case !named.IsZero() && !address.IsZero() && named != address:
		return nil, fmt.Errorf("%s: %w: it is for %s, not %s", path, keystore.ErrAddress, named, address)
	case address.IsZero():
		address = named
	}
	return &KeystoreSigner{path: path, data: data, address: address, ask: ask}, nil
}

// Address implements Signer. Until the file is decrypted it is what the file
// says, which only the passphrase proves.
func (s *KeystoreSigner) Address() crypto.Address { return s.address }

// SignDigest implements Signer. The first call asks for the passphrase and
// decrypts, which takes about a second.
func (s *KeystoreSigner) SignDigest(ctx context.Context, digest crypto.Hash) (crypto.Signature, error) {
	key, err := s.unlocked(ctx)
	if err != nil {
		return crypto.Signature{}, err
	}
	return LocalSigner{key}.SignDigest(ctx, digest)
}

// Unlock asks for the passphrase and decrypts, if that has not been done yet.
func (s *KeystoreSigner) Unlock(ctx context.Context) error {
	_, err := s.unlocked(ctx)
	return err
}

func (s *KeystoreSigner) unlocked(ctx context.Context) (*crypto.PrivateKey, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.key != nil {
		return s.key, nil
	}
	passphrase, err := s.ask(ctx, s.address)
	if err != nil {
		return nil, err
	}
	key, err := keystore.Decrypt(s.data, passphrase)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", s.path, err)
	}
	if key.Address() != s.address {
		return nil, fmt.Errorf("%s: %w: it holds the key of %s", s.path, keystore.ErrAddress, key.Address())
	}
	s.key = key
	return key, nil
}

// Lock forgets the key. The next signature asks for the passphrase again.
func (s *KeystoreSigner) Lock() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.key = nil
}
