package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/crypto/keystore"
	"github.com/tallystick/tallystick/ledger"
)

// Signer signs for one address. This package provides signers for a key in
// memory (LocalSigner), a key file (KeystoreSigner) and an HSM or key service
// (ExternalSigner). Applications can implement their own.
type Signer interface {
	// Address returns the address of the signing key. It never changes.
	Address() crypto.Address
	// SignDigest signs 32 bytes and returns r ‖ s ‖ v, with s in the lower half
	// of the curve order and v equal to 0 or 1. It may block indefinitely, for
	// example on human approval, but returns an error when ctx ends. It must be
	// safe for concurrent use.
	SignDigest(ctx context.Context, digest crypto.Hash) (crypto.Signature, error)
}

// TypedDataSigner is a Signer that also receives what it signs, for example to show it on a device. For a
// transaction under ledger.SchemeTypedData, the client calls SignTypedData instead of SignDigest.
type TypedDataSigner interface {
	Signer
	// SignTypedData is like SignDigest. digest is the EIP-712 digest of data.
	SignTypedData(ctx context.Context, digest crypto.Hash, data ledger.TypedData) (crypto.Signature, error)
}

// LocalSigner signs with a key in memory.
type LocalSigner struct{ key *crypto.PrivateKey }

// NewLocalSigner returns a signer for key.
func NewLocalSigner(key *crypto.PrivateKey) LocalSigner { return LocalSigner{key} }

// Address implements Signer.
func (s LocalSigner) Address() crypto.Address { return s.key.Address() }

// randomizeKey is the context key with which Pay requests a randomised signature. Unlike an optional
// interface method, a context value also reaches a LocalSigner that is wrapped in an application's own
// Signer.
type randomizeKey struct{}

// SignDigest implements Signer. The signature is deterministic, except within Pay and SignPayment.
func (s LocalSigner) SignDigest(ctx context.Context, digest crypto.Hash) (crypto.Signature, error) {
	if err := ctx.Err(); err != nil {
		return crypto.Signature{}, err
	}
	if ctx.Value(randomizeKey{}) != nil {
		return s.key.SignRandomized(digest), nil
	}
	return s.key.Sign(digest), nil
}

// Sign asks each signer in turn to sign body under scheme, and builds the
// transaction. It verifies each signature against the body and the signer's
// address. The error is an *Error: NameSigner if a signer failed, or the result
// of Rejected if the body is invalid regardless of signatures, in which case no
// signer is called.
func (c *Client) Sign(ctx context.Context, body ledger.Body, scheme ledger.Scheme, signers ...Signer) (*ledger.Tx, error) {
	if e := c.checkBody(&body); e != nil {
		return nil, e
	}
	if len(signers) > ledger.MaxSignatures {
		return nil, Rejected(ledger.CodeTooManySignatures)
	}
	signatures := make([]ledger.Signature, len(signers))
	for i, s := range signers {
		signature, err := SignBody(ctx, s, c.network, &body, scheme)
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

// SignBody is like SignDigest, but signs a transaction's body under scheme. It needs no node.
func SignBody(ctx context.Context, s Signer, network *ledger.Network, body *ledger.Body, scheme ledger.Scheme) (crypto.Signature, error) {
	digest := network.Digest(body, scheme)
	if typed, ok := s.(TypedDataSigner); ok && scheme == ledger.SchemeTypedData {
		signature, err := typed.SignTypedData(ctx, digest, network.TypedData(body))
		return verified(s, digest, signature, err)
	}
	return SignDigest(ctx, s, digest)
}

// SignDigest asks one signer for a signature and verifies it. The error is an
// *Error with the name NameSigner.
func SignDigest(ctx context.Context, s Signer, digest crypto.Hash) (crypto.Signature, error) {
	signature, err := s.SignDigest(ctx, digest)
	return verified(s, digest, signature, err)
}

// verified checks the result of asking s to sign digest.
func verified(s Signer, digest crypto.Hash, signature crypto.Signature, err error) (crypto.Signature, error) {
	if err != nil {
		return crypto.Signature{}, signerError(s, err)
	}
	address, err := crypto.Recover(digest, signature)
	if err == nil && address != s.Address() {
		err = fmt.Errorf("its signature recovers to %s, so it used another key or signed other data", address)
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
		Hint: "this transaction was not sent"}
	if errors.Is(err, context.Canceled) {
		e.Message = fmt.Sprintf("the signer of %s was interrupted", s.Address())
	} else if errors.Is(err, context.DeadlineExceeded) {
		e.Message = fmt.Sprintf("the signer of %s timed out", s.Address())
		e.Hint += "; a late signature has no effect unless someone submits it"
	}
	return e
}

// SignatureForm is the signature encoding that an HSM or key service uses.
type SignatureForm uint8

// Signature encodings. Neither includes the recovery ID, so ExternalSigner
// computes it.
const (
	// FormDER is SEQUENCE { r INTEGER, s INTEGER }: AWS KMS, Google Cloud KMS.
	FormDER SignatureForm = iota
	// FormRS is r ‖ s, 64 bytes: PKCS #11, Azure Key Vault.
	FormRS
)

// SignFunc asks an HSM or key service for the ECDSA signature of a digest. The
// service must sign the digest as is, without hashing it again (CKM_ECDSA;
// MessageType DIGEST).
type SignFunc func(ctx context.Context, digest crypto.Hash) ([]byte, error)

// ExternalSigner is a Signer for an HSM or key service that signs with a
// secp256k1 key. The service needs no Ethereum support.
type ExternalSigner struct {
	address crypto.Address
	form    SignatureForm
	sign    SignFunc
}

// NewExternalSigner returns a signer for the service's key. Use crypto.AddressFromPKIX to derive address
// from the public key. sign must be safe for concurrent use and should return when its context ends. If sign
// keeps running, SignDigest returns without waiting and discards the late result.
func NewExternalSigner(address crypto.Address, form SignatureForm, sign SignFunc) *ExternalSigner {
	return &ExternalSigner{address, form, sign}
}

func (s *ExternalSigner) Address() crypto.Address { return s.address }

// SignDigest implements Signer. It returns an error if the service's signature
// is malformed, made by another key or made over another digest. It accepts and
// normalises a high s value.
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
	return crypto.Signature{}, fmt.Errorf("signature: unknown SignatureForm %d", s.form)
}

// PassphraseFunc returns the passphrase of the key file for an address, for
// example by prompting the user with that address. It returns when ctx ends.
type PassphraseFunc func(ctx context.Context, address crypto.Address) (string, error)

// KeystoreSigner signs with the key in an encrypted key file. It decrypts the
// file on first use, and keeps the key in memory until Lock is called.
type KeystoreSigner struct {
	path    string
	data    []byte
	address crypto.Address
	ask     PassphraseFunc

	mu  sync.Mutex         // serialises passphrase prompts; guards key
	key *crypto.PrivateKey // nil while locked
}

// OpenKeystore reads a key file without decrypting it. If address is zero, the file must contain its address,
// as wallet key files do. If the caller and the file both specify an address, the two must match.
func OpenKeystore(path string, address crypto.Address, ask PassphraseFunc) (*KeystoreSigner, error) {
	data, err := keystore.ReadFile(path)
	if err != nil {
		return nil, fmt.Errorf("open key file: %w", err)
	}
	named, err := keystore.Address(data)
	switch {
	case err != nil:
		return nil, fmt.Errorf("%s: %w", path, err)
	case named.IsZero() && address.IsZero():
		return nil, fmt.Errorf("%s does not contain its address: specify the address", path)
	case !named.IsZero() && !address.IsZero() && named != address:
		return nil, fmt.Errorf("%s: %w: it is for %s, not %s", path, keystore.ErrAddress, named, address)
	}
	return &KeystoreSigner{path: path, data: data, address: cmp.Or(address, named), ask: ask}, nil
}

// Address implements Signer. Until the file is decrypted, the address is only
// what the file claims; decryption verifies it.
func (s *KeystoreSigner) Address() crypto.Address { return s.address }

// SignDigest implements Signer. The first call asks for the passphrase and
// decrypts the key, which takes about a second.
func (s *KeystoreSigner) SignDigest(ctx context.Context, digest crypto.Hash) (crypto.Signature, error) {
	key, err := s.unlocked(ctx)
	if err != nil {
		return crypto.Signature{}, err
	}
	return LocalSigner{key}.SignDigest(ctx, digest)
}

// Unlock asks for the passphrase and decrypts the key, unless it is already
// unlocked.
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

// Lock discards the decrypted key. The next signature asks for the passphrase
// again.
func (s *KeystoreSigner) Lock() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.key = nil
}
