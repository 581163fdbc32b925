package keystore

import (
	"encoding/hex"
	"encoding/json"
	"fmt"
	"strings"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/internal/jsonfile"
	"github.com/tallystick/tallystick/internal/textfile"
)

// Limits on a key file's size and parameters. All are checked before memory is
// allocated for key derivation.
const (
	// MaxFileSize is the maximum size of a key file, in bytes. A typical file has about
	// 500.
	MaxFileSize = 64 << 10
	// MaxMemory bounds the memory of a key derivation, in bytes: twice the memory that the standard scrypt
	// parameters need.
	MaxMemory = 512 << 20
	// MaxScryptWork limits the product N·r·p of the scrypt parameters to eight times its standard value.
	MaxScryptWork = 1 << 24
	// MaxPBKDF2Iterations bounds the iterations of PBKDF2: 64 times what wallets use.
	MaxPBKDF2Iterations = 1 << 24
	// maxSaltSize is the maximum size of the salt, in bytes. A typical salt has 32.
	maxSaltSize = 256
)

// Constants defined by the format.
const (
	version        = "3"
	cipherName     = "aes-128-ctr"
	kdfScrypt      = "scrypt"
	kdfPBKDF2      = "pbkdf2"
	pbkdf2Hash     = "hmac-sha256"
	derivedKeySize = 32
	ivSize         = 16
	macSize        = 32
)

// keyFile contains the version 3 fields that this package uses. The format defines the
// JSON names.
type keyFile struct {
	AddressText string        `json:"address"`
	Crypto      cryptoSection `json:"crypto"`

	address crypto.Address // parsed AddressText; zero if absent
}

type cryptoSection struct {
	Cipher       string       `json:"cipher"`
	CipherText   string       `json:"ciphertext"`
	CipherParams cipherParams `json:"cipherparams"`
	KDF          string       `json:"kdf"`
	KDFParams    kdfParams    `json:"kdfparams"`
	MAC          string       `json:"mac"`
}

type cipherParams struct {
	IV string `json:"iv"`
}

// kdfParams holds the parameters of both key derivation functions. Scrypt uses n, r and p; PBKDF2 uses c and
// prf.
type kdfParams struct {
	DKLen int64   `json:"dklen"`
	Salt  *string `json:"salt"` // required, but may be empty, as in Trust Wallet's files
	N     int64   `json:"n"`
	R     int64   `json:"r"`
	P     int64   `json:"p"`
	C     int64   `json:"c"`
	PRF   string  `json:"prf"`
}

// parse decodes a key file and runs every check that does not need the passphrase.
func parse(data []byte) (*keyFile, error) {
	if len(data) > MaxFileSize {
		return nil, fmt.Errorf("%w: %d bytes, at most %d", ErrTooLarge, len(data), MaxFileSize)
	}
	data = textfile.Plain(data)
	if err := checkVersion(data); err != nil {
		return nil, err
	}
	file := new(keyFile)
	if err := jsonfile.Unmarshal(data, file); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrDamaged, err)
	}
	if err := file.parseAddress(); err != nil {
		return nil, err
	}
	if err := file.Crypto.check(file.hasAddress()); err != nil {
		return nil, err
	}
	return file, nil
}

// checkVersion parses only the version, so that a file of another version is reported
// as unsupported rather than damaged.
func checkVersion(data []byte) error {
	if err := jsonfile.CheckSyntax(data); err != nil {
		return fmt.Errorf("%w: %w", ErrNotJSON, err)
	}
	var head struct {
		Version json.RawMessage `json:"version"`
	}
	if err := jsonfile.Unmarshal(data, &head); err != nil {
		return fmt.Errorf("%w: %w", ErrDamaged, err)
	}
	if len(head.Version) == 0 {
		return fmt.Errorf("%w: the version is missing, expected %s", ErrVersion, version)
	}
	if strings.Trim(string(head.Version), `"`) != version {
		return fmt.Errorf("%w: version %s, expected %s", ErrVersion, clip(string(head.Version)), version)
	}
	return nil
}

func (f *keyFile) hasAddress() bool { return f.AddressText != "" }

// parseAddress parses the address: 40 digits with an optional 0x prefix. Letter case is
// ignored, because Decrypt verifies the address against the key.
func (f *keyFile) parseAddress() error {
	if !f.hasAddress() {
		return nil
	}
	address, err := crypto.ParseAddress("0x" + digits(strings.ToLower(f.AddressText)))
	if err != nil {
		return fmt.Errorf("%w: %w", ErrDamaged, err)
	}
	f.address = address
	return nil
}

// missingZeros is the number of leading zero bytes that a field may omit. Programs that store these fields as
// integers drop leading zeros, and random values practically never start with more than two zero bytes.
const missingZeros = 2

// check validates the section and normalises each field to the form that go-ethereum expects. The MAC does not
// cover the IV, so a short IV is accepted only if the file states an address, against which the decrypted key
// can be verified.
func (c *cryptoSection) check(hasAddress bool) error {
	if c.Cipher != cipherName {
		return fmt.Errorf("%w: %q, expected %q", ErrCipher, clip(c.Cipher), cipherName)
	}
	fields := []struct {
		name    string
		text    *string
		size    int
		missing int
	}{
		{"ciphertext", &c.CipherText, crypto.PrivateKeySize, missingZeros},
		{"iv", &c.CipherParams.IV, ivSize, 0},
		{"mac", &c.MAC, macSize, missingZeros},
	}
	if hasAddress {
		fields[1].missing = missingZeros
	}
	for _, field := range fields {
		*field.text = digits(*field.text)
		b, err := hex.DecodeString(*field.text)
		if err != nil {
			return fmt.Errorf("%w: %s: %w", ErrDamaged, field.name, err)
		}
		if len(b) > field.size || len(b) < field.size-field.missing {
			return fmt.Errorf("%w: %s has %d bytes, expected %d", ErrDamaged, field.name, len(b), field.size)
		}
	}
	c.CipherParams.IV, c.MAC = padded(c.CipherParams.IV, ivSize), padded(c.MAC, macSize)
	return c.checkKDF()
}

// digits returns a field's hexadecimal digits without the 0x prefix, padded to an even
// length.
func digits(text string) string {
	if len(text) > 1 && (text[:2] == "0x" || text[:2] == "0X") {
		text = text[2:]
	}
	if len(text)%2 == 1 {
		text = "0" + text
	}
	return text
}

// padded adds leading zeros to a hexadecimal string until it encodes the given number of bytes.
func padded(digits string, size int) string {
	return strings.Repeat("0", max(2*size-len(digits), 0)) + digits
}

func (c *cryptoSection) checkKDF() error {
	params := &c.KDFParams
	switch {
	case c.KDF != kdfScrypt && c.KDF != kdfPBKDF2:
		return fmt.Errorf("%w: %q, expected %q or %q", ErrKDF, clip(c.KDF), kdfScrypt, kdfPBKDF2)
	case params.DKLen != derivedKeySize:
		return fmt.Errorf("%w: dklen is %d, expected %d", ErrKDF, params.DKLen, derivedKeySize)
	}
	if params.Salt == nil {
		return fmt.Errorf("%w: the salt is missing", ErrDamaged)
	}
	*params.Salt = digits(*params.Salt)
	salt, err := hex.DecodeString(*params.Salt)
	if err != nil {
		return fmt.Errorf("%w: salt: %w", ErrDamaged, err)
	}
	if len(salt) > maxSaltSize {
		return fmt.Errorf("%w: salt has %d bytes, expected at most %d", ErrDamaged, len(salt), maxSaltSize)
	}
	if c.KDF == kdfPBKDF2 {
		return params.checkPBKDF2()
	}
	return params.checkScrypt()
}

// checkScrypt limits the cost of scrypt (RFC 7914), which stores N + p blocks of 128·r
// bytes plus two scratch blocks, and does work proportional to N·r·p. Each factor is
// checked against MaxScryptWork before multiplication, so that no product overflows.
func (k *kdfParams) checkScrypt() error {
	if k.N < 2 || k.N&(k.N-1) != 0 || k.R < 1 || k.P < 1 {
		return fmt.Errorf("%w: scrypt's n must be a power of two above 1, and r and p must be above 0; found n %d, r %d, p %d",
			ErrDamaged, k.N, k.R, k.P)
	}
	tooBig := k.N > MaxScryptWork || k.R > MaxScryptWork || k.P > MaxScryptWork ||
		k.N*k.R > MaxScryptWork || k.N*k.R*k.P > MaxScryptWork ||
		128*k.R*(k.N+k.P+2) > MaxMemory
	if tooBig {
		return fmt.Errorf("%w: scrypt with n %d, r %d, p %d; the limits are %d bytes of memory and %d for n·r·p",
			ErrCost, k.N, k.R, k.P, MaxMemory, MaxScryptWork)
	}
	return nil
}

// checkPBKDF2 bounds the cost of PBKDF2 (RFC 8018).
func (k *kdfParams) checkPBKDF2() error {
	switch {
	case k.PRF != pbkdf2Hash:
		return fmt.Errorf("%w: pbkdf2 with %q, expected %q", ErrKDF, clip(k.PRF), pbkdf2Hash)
	case k.C < 1:
		return fmt.Errorf("%w: pbkdf2 with %d iterations", ErrDamaged, k.C)
	case k.C > MaxPBKDF2Iterations:
		return fmt.Errorf("%w: pbkdf2 with %d iterations, at most %d are allowed", ErrCost, k.C, MaxPBKDF2Iterations)
	}
	return nil
}

// clip truncates a string from a file for use in an error message.
func clip(s string) string {
	const limit = 40
	if len(s) <= limit {
		return s
	}
	return s[:limit] + "…"
}
