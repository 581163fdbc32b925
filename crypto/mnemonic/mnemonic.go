// Package mnemonic derives keys from wallet recovery phrases.
//
// A mnemonic is 12 to 24 words from the BIP-39 English word list. The last word
// includes a checksum. The words and an optional passphrase produce a seed (BIP-39,
// PBKDF2), and the seed produces a tree of keys (BIP-32). This ledger uses the keys at
// m/44'/60'/0'/0/i (BIP-44), the standard Ethereum path, so a mnemonic from any
// Ethereum wallet produces the same addresses here.
//
// The passphrase is an input to key derivation, not a password that protects the key.
// Every passphrase produces valid keys, so a wrong one cannot be detected.
package mnemonic

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode"

	"github.com/btcsuite/btcd/btcutil/v2/hdkeychain"
	"github.com/btcsuite/btcd/chaincfg/v2"
	bip39 "github.com/cosmos/go-bip39"
	"golang.org/x/text/unicode/norm"

	"github.com/tallystick/tallystick/crypto"
)

// Errors for an invalid mnemonic or request, for use with errors.Is.
var (
	ErrWordCount = errors.New("a mnemonic must have 12, 15, 18, 21 or 24 words")
	ErrWord      = errors.New("not in the BIP-39 English word list")
	ErrChecksum  = errors.New("the mnemonic's checksum is wrong: a word is mistyped or out of order")
	ErrIndex     = errors.New("a key's index must be below 2147483648")
)

// MaxIndex is the highest index of a key.
const MaxIndex = hdkeychain.HardenedKeyStart - 1

// maxSize is the maximum size of a mnemonic in bytes. It allows for 24 words of 8
// letters, plus separators.
const maxSize = 1024

// New generates a mnemonic with the given number of words from the system's random
// source. 12 words encode 128 bits of entropy, and 24 words encode 256. The error wraps
// ErrWordCount or an error from the random source.
func New(words int) (string, error) {
	if !validCount(words) {
		return "", fmt.Errorf("%w, not %d", ErrWordCount, words)
	}
	entropy, err := bip39.NewEntropy(words / 3 * 32)
	if err != nil {
		return "", fmt.Errorf("new mnemonic: %w", err)
	}
	defer clear(entropy)
	sentence, err := bip39.NewMnemonic(entropy)
	if err != nil {
		return "", fmt.Errorf("new mnemonic: %w", err)
	}
	return sentence, nil
}

// Normalize validates a mnemonic and returns it in BIP-39 form: lowercase words separated by single spaces. The
// input may contain capital letters, and its words may be separated by any whitespace, commas, numbers or
// quotes. The error wraps ErrWordCount, ErrWord (with the word's position) or ErrChecksum, and never quotes the
// mnemonic's words.
func Normalize(mnemonic string) (string, error) {
	if len(mnemonic) > maxSize {
		return "", fmt.Errorf("%w: the text has %d bytes", ErrWordCount, len(mnemonic))
	}
	words := strings.FieldsFunc(strings.ToLower(norm.NFKD.String(mnemonic)), func(r rune) bool { return !unicode.In(r, unicode.L, unicode.M) })
	if !validCount(len(words)) {
		return "", fmt.Errorf("%w, not %d", ErrWordCount, len(words))
	}
	for i, word := range words {
		if !slices.Contains(bip39.WordList, word) {
			return "", fmt.Errorf("word %d: %w", i+1, ErrWord)
		}
	}
	sentence := strings.Join(words, " ")
	// The count and the words are valid, so the library can only reject the checksum.
	if _, err := bip39.MnemonicToByteArray(sentence); err != nil {
		return "", ErrChecksum
	}
	return sentence, nil
}

// Derive returns the key at Path(index) for the mnemonic and passphrase. Wallets that do not ask for a
// passphrase use the empty string. The error comes from Normalize or wraps ErrIndex. A call performs 2048
// rounds of HMAC-SHA-512 and five BIP-32 derivations, about 2 ms.
func Derive(mnemonic, passphrase string, index uint32) (*crypto.PrivateKey, error) {
	if index > MaxIndex {
		return nil, fmt.Errorf("%w, not %d", ErrIndex, index)
	}
	seed, err := Seed(mnemonic, passphrase)
	if err != nil {
		return nil, err
	}
	defer clear(seed)
	const hardened = hdkeychain.HardenedKeyStart
	node, err := deriveNode(seed, hardened+44, hardened+60, hardened+0, 0, index)
	if err != nil {
		return nil, fmt.Errorf("derive %s: %w", Path(index), err)
	}
	defer node.Zero()
	private, err := node.ECPrivKey()
	if err != nil {
		return nil, fmt.Errorf("derive %s: %w", Path(index), err)
	}
	defer private.Zero()
	secret := private.Serialize()
	defer clear(secret)
	key, err := crypto.PrivateKeyFromBytes(secret)
	if err != nil {
		return nil, fmt.Errorf("derive %s: %w", Path(index), err)
	}
	return key, nil
}

// Path returns the path of the key with the given index, m/44'/60'/0'/0/i.
func Path(index uint32) string { return fmt.Sprintf("m/44'/60'/0'/0/%d", index) }

// Seed returns the 64-byte BIP-39 seed for the mnemonic and passphrase. Both are first
// normalised to Unicode NFKD, as BIP-39 requires, so that a passphrase produces the
// same keys however a keyboard composes its letters. Errors are as for Normalize.
func Seed(mnemonic, passphrase string) ([]byte, error) {
	sentence, err := Normalize(mnemonic)
	if err != nil {
		return nil, err
	}
	return bip39.NewSeed(sentence, norm.NFKD.String(passphrase)), nil
}

// deriveNode returns the node at path in the BIP-32 tree for seed.
func deriveNode(seed []byte, path ...uint32) (*hdkeychain.ExtendedKey, error) {
	// The network parameter affects only the prefix of a BIP-32 extended key's text form, which this package
	// does not use.
	node, err := hdkeychain.NewMaster(seed, &chaincfg.MainNetParams)
	if err != nil {
		return nil, err
	}
	for _, step := range path {
		child, err := node.Derive(step)
		node.Zero()
		if err != nil {
			return nil, err
		}
		node = child
	}
	return node, nil
}

func validCount(words int) bool { return words >= 12 && words <= 24 && words%3 == 0 }
