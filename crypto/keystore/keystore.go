package keystore

import (
	"errors"
	"fmt"
	"uuid"

	gethkeystore "github.com/ethereum/go-ethereum/accounts/keystore"
	gethcrypto "github.com/ethereum/go-ethereum/crypto"
	"golang.org/x/text/unicode/norm"

	"github.com/tallystick/tallystick/crypto"
)

// Key file errors, for use with errors.Is. Decrypt checks for them in this order.
var (
	ErrTooLarge   = errors.New("the key file is too large")
	ErrNotJSON    = errors.New("the key file is not JSON")
	ErrVersion    = errors.New("the key file's version is not supported")
	ErrDamaged    = errors.New("the key file is damaged")
	ErrCipher     = errors.New("the key file's cipher is not supported")
	ErrKDF        = errors.New("the key file's key derivation is not supported")
	ErrCost       = errors.New("the key file's key derivation requires too much memory or time")
	ErrPassphrase = errors.New("wrong passphrase, or the key file was altered")
	ErrAddress    = errors.New("the key does not match the key file's address")
)

// Encrypt returns the contents of a key file for key. If the `light` argument is false, key derivation takes
// 256 MiB of memory and about a second, which also slows down passphrase guessing. If `light` is true, key
// derivation takes 4 MiB and a tenth of a second, which suits tests and constrained machines. Encrypt fails
// only if the system's random source fails.
func Encrypt(key *crypto.PrivateKey, passphrase string, light bool) ([]byte, error) {
	secret := key.Bytes()
	defer clear(secret)
	private, err := gethcrypto.ToECDSA(secret)
	if err != nil {
		return nil, fmt.Errorf("encrypt key of %s: %w", key.Address(), err)
	}
	n, p := gethkeystore.StandardScryptN, gethkeystore.StandardScryptP
	if light {
		n, p = gethkeystore.LightScryptN, gethkeystore.LightScryptP
	}
	entry := &gethkeystore.Key{Id: [16]byte(uuid.New()), Address: [crypto.AddressSize]byte(key.Address()), PrivateKey: private}
	data, err := gethkeystore.EncryptKey(entry, passphrase, n, p)
	if err != nil {
		return nil, fmt.Errorf("encrypt key of %s: %w", key.Address(), err)
	}
	return data, nil
}

// Decrypt returns the private key from the contents of a key file. It tries the passphrase as given and then,
// if different, its Unicode NFKC form, which the ethers.js library uses for encryption. The error wraps one of
// this package's error values. The file's parameters determine the cost of each attempt, which is at most
// MaxMemory bytes and a few seconds.
func Decrypt(data []byte, passphrase string) (*crypto.PrivateKey, error) {
	file, err := parse(data)
	if err != nil {
		return nil, err
	}
	secret, err := file.Crypto.open(passphrase)
	if composed := norm.NFKC.String(passphrase); errors.Is(err, ErrPassphrase) && composed != passphrase {
		secret, err = file.Crypto.open(composed)
	}
	if err != nil {
		return nil, err
	}
	defer clear(secret)
	key, err := crypto.PrivateKeyFromBytes(secret)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrDamaged, err)
	}
	if file.hasAddress() && file.address != key.Address() {
		return nil, fmt.Errorf("%w: the file specifies %s, but the key belongs to %s", ErrAddress, file.address, key.Address())
	}
	return key, nil
}

// open decrypts the 32-byte key. If the ciphertext is shorter than 32 bytes, either the key was encrypted
// without its leading zeros, as go-ethereum 1.4 did, or the ciphertext's own leading zeros were dropped. The
// MAC distinguishes the two cases.
func (c *cryptoSection) open(passphrase string) ([]byte, error) {
	k := &c.KDFParams
	section := gethkeystore.CryptoJSON{Cipher: c.Cipher, CipherText: c.CipherText, KDF: c.KDF, MAC: c.MAC, KDFParams: map[string]any{
		"dklen": int(k.DKLen), "salt": *k.Salt, "n": int(k.N), "r": int(k.R), "p": int(k.P), "c": int(k.C), "prf": k.PRF,
	}}
	section.CipherParams.IV = c.CipherParams.IV
	secret, err := gethkeystore.DecryptDataV3(section, passphrase)
	for errors.Is(err, gethkeystore.ErrDecrypt) && len(section.CipherText) < 2*crypto.PrivateKeySize {
		section.CipherText = "00" + section.CipherText
		secret, err = gethkeystore.DecryptDataV3(section, passphrase)
	}
	switch {
	case errors.Is(err, gethkeystore.ErrDecrypt):
		return nil, ErrPassphrase
	case err != nil:
		return nil, fmt.Errorf("%w: %w", ErrDamaged, err)
	}
	return append(make([]byte, crypto.PrivateKeySize-len(secret)), secret...), nil
}

// Address returns the address stated in the contents of a key file. It needs no
// passphrase, so the address is unverified. It returns the zero address if the file has
// none, which the format allows. Errors are as for Decrypt.
func Address(data []byte) (crypto.Address, error) {
	file, err := parse(data)
	if err != nil {
		return crypto.Address{}, err
	}
	return file.address, nil
}
