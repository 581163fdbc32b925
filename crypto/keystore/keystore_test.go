package keystore

import (
	"bytes"
	"crypto/aes"
	"crypto/cipher"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"

	gethkeystore "github.com/ethereum/go-ethereum/accounts/keystore"
	"golang.org/x/crypto/scrypt"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/internal/fuzztest"
)

const passphrase = "correct horse \u00e9"

func testKey(t testing.TB) *crypto.PrivateKey {
	t.Helper()
	key, err := crypto.ParsePrivateKey(strings.Repeat("0b", crypto.PrivateKeySize))
	if err != nil {
		t.Fatal(err)
	}
	return key
}

// quickFile returns a key file with minimal scrypt parameters, so that it decrypts quickly.
func quickFile(t testing.TB, key *crypto.PrivateKey) []byte {
	t.Helper()
	section, err := gethkeystore.EncryptDataV3(key.Bytes(), []byte(passphrase), 2, 1)
	if err != nil {
		t.Fatal(err)
	}
	address := key.Address()
	data, err := json.Marshal(map[string]any{
		"version": 3, "id": "3198bc9c-6672-5ab3-d995-4942343ae5b6",
		"address": hex.EncodeToString(address[:]), "crypto": section,
	})
	if err != nil {
		t.Fatal(err)
	}
	return data
}

func TestDecryptMatchesWeb3KeystoreVectors(t *testing.T) {
	data, err := os.ReadFile("testdata/web3.json")
	if err != nil {
		t.Fatal(err)
	}
	var vectors map[string]struct {
		File                 json.RawMessage
		Password, PrivateKey string
	}
	if err := json.Unmarshal(data, &vectors); err != nil {
		t.Fatal(err)
	}
	if len(vectors) != 2 {
		t.Fatalf("%d vectors", len(vectors))
	}
	for _, name := range slices.Sorted(maps.Keys(vectors)) {
		v := vectors[name]
		key, err := Decrypt(v.File, v.Password)
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		if got := hex.EncodeToString(key.Bytes()); got != v.PrivateKey || !strings.HasPrefix(got, "7a28b5ba57c53603") {
			t.Errorf("%s: private key %s", name, got)
		}
		if address, err := Address(v.File); err != nil || !address.IsZero() {
			t.Errorf("%s: address %s, %v; the vectors name none", name, address, err)
		}
	}
}

// go-ethereum can decrypt this package's key files, and vice versa.
func TestKeyFilesAreCompatibleWithGoEthereum(t *testing.T) {
	key := testKey(t)
	data, err := Encrypt(key, passphrase, true)
	if err != nil {
		t.Fatal(err)
	}
	theirs, err := gethkeystore.DecryptKey(data, passphrase)
	if err != nil {
		t.Fatal(err)
	}
	if crypto.Address(theirs.Address) != key.Address() {
		t.Errorf("go-ethereum reads %s", theirs.Address)
	}
	back, err := gethkeystore.EncryptKey(theirs, passphrase, 2, 1)
	if err != nil {
		t.Fatal(err)
	}
	ours, err := Decrypt(back, passphrase)
	if err != nil || ours.Address() != key.Address() {
		t.Errorf("%v, %v", ours, err)
	}
}

func TestEncryptUsesStandardOrLightScryptParameters(t *testing.T) {
	for _, c := range []struct {
		light bool
		n, p  int64
	}{{true, 1 << 12, 6}, {false, 1 << 18, 1}} {
		if !c.light && testing.Short() {
			continue // the standard parameters take about a second
		}
		data, err := Encrypt(testKey(t), passphrase, c.light)
		if err != nil {
			t.Fatal(err)
		}
		file, err := parse(data)
		if err != nil {
			t.Fatal(err)
		}
		if k := file.Crypto.KDFParams; file.Crypto.KDF != kdfScrypt || k.N != c.n || k.R != 8 || k.P != c.p {
			t.Errorf("light %v: %s with %+v", c.light, file.Crypto.KDF, k)
		}
		if strings.Contains(string(data), hex.EncodeToString(testKey(t).Bytes())) {
			t.Error("the file holds the secret")
		}
		again, err := Encrypt(testKey(t), passphrase, true)
		if err != nil || string(again) == string(data) {
			t.Errorf("two files of one key are the same, %v", err)
		}
	}
}

// Key files written by other programs differ in harmless formatting details.
func TestDecryptAcceptsFormatVariations(t *testing.T) {
	key := testKey(t)
	good := string(quickFile(t, key))
	plain := key.Address()
	lower := hex.EncodeToString(plain[:])
	accepted := map[string]string{
		"as it is":           good,
		"prefixed address":   strings.Replace(good, lower, "0x"+lower, 1),
		"checksummed":        strings.Replace(good, lower, plain.String(), 1),
		"upper-case address": strings.Replace(good, lower, strings.ToUpper(lower), 1),
		"no address":         strings.Replace(good, `"address":"`+lower+`",`, "", 1),
		"empty address":      strings.Replace(good, lower, "", 1),
		"capital members":    strings.NewReplacer(`"crypto"`, `"Crypto"`, `"n"`, `"N"`, `"salt"`, `"SALT"`).Replace(good),
		"unknown members":    strings.Replace(good, "{", `{"x-made-by":{"deep":[1,null]},`, 1),
		"no id":              strings.Replace(good, `"id":`, `"identity":`, 1),
		"version as text":    strings.Replace(good, `"version":3`, `"version":"3"`, 1),
		"wrong checksum":     strings.Replace(good, lower, "0X"+strings.Replace(strings.ToUpper(lower), "A", "a", 1), 1),
		"0x before digits": strings.NewReplacer(
			`"iv":"`, `"iv":"0x`, `"salt":"`, `"salt":"0X`, `"mac":"`, `"mac":"0x`, `"ciphertext":"`, `"ciphertext":"0x`,
		).Replace(good),
		"odd id":       strings.Replace(good, `"3198bc9c`, `"`, 1),
		"space around": "\n\t " + good + " \n",
	}
	for name, text := range accepted {
		if name != "as it is" && text == good {
			t.Errorf("%s: the text did not change", name)
		}
		got, err := Decrypt([]byte(text), passphrase)
		if err != nil || got.Address() != key.Address() {
			t.Errorf("%s: %v, %v", name, got, err)
		}
	}
}

// sealed builds a key file with the given salt and IV. Like some other programs, it strips leading zeros from the
// ciphertext, IV and MAC.
func sealed(t *testing.T, secret []byte, passphrase, salt, iv string, address crypto.Address) []byte {
	t.Helper()
	saltBytes, err1 := hex.DecodeString(salt)
	ivBytes, err2 := hex.DecodeString(iv)
	derived, err3 := scrypt.Key([]byte(passphrase), saltBytes, 2, 8, 1, 32)
	block, err4 := aes.NewCipher(derived[:16])
	if err := errors.Join(err1, err2, err3, err4); err != nil {
		t.Fatal(err)
	}
	text := make([]byte, len(secret))
	cipher.NewCTR(block, ivBytes).XORKeyStream(text, secret)
	mac := crypto.Keccak256(derived[16:], text)
	number := func(b []byte) string { return strings.TrimLeft(hex.EncodeToString(b), "0") }
	return fmt.Appendf(nil, `{"version":3,"address":"%x","crypto":{"cipher":"aes-128-ctr","ciphertext":"%s","cipherparams":{"iv":"%s"},
		"kdf":"scrypt","kdfparams":{"dklen":32,"n":2,"r":8,"p":1,"salt":"%s"},"mac":"%s"}}`,
		address[:], number(text), number(ivBytes), salt, number(mac[:]))
}

// Hex fields may lack their leading zeros, and the salt may be empty.
func TestDecryptAcceptsMissingLeadingZeros(t *testing.T) {
	saw := map[int]bool{}
	for i := range 600 { // enough to produce ciphertexts and MACs with one or two leading zeros
		secret := append(make([]byte, i%2), bytes.Repeat([]byte{byte(i), byte(i>>8) + 1}, 16)...)[:32]
		key, err := crypto.PrivateKeyFromBytes(secret)
		if err != nil {
			t.Fatal(err)
		}
		stored := secret[i%2:] // go-ethereum 1.4 dropped the key's leading zero byte
		iv := strings.Repeat("00", i%3) + strings.Repeat("5a", 16-i%3)
		data := sealed(t, stored, passphrase, "", iv, key.Address())
		file, err := parse(data)
		if err != nil {
			t.Fatalf("%s: %v", data, err)
		}
		saw[len(stored)-len(file.Crypto.CipherText)/2] = true
		if got, err := Decrypt(data, passphrase); err != nil || got.Address() != key.Address() {
			t.Fatalf("%s: %v, %v", data, got, err)
		}
	}
	if !saw[0] || !saw[1] {
		t.Errorf("missing bytes of ciphertexts: %v", saw)
	}
}

// ethers normalizes the passphrase to NFKC before encrypting. Other programs use it as typed.
func TestDecryptTriesRawAndNormalizedPassphrase(t *testing.T) {
	key := testKey(t)
	for typed, composed := range map[string]string{"gr\u00fcn\u00b2": "gr\u00fcn2", "l\u00b4ete": "l \u0301ete", "caf\u0065\u0301": "caf\u00e9"} {
		for _, stored := range []string{typed, composed} {
			data := sealed(t, key.Bytes(), stored, "", strings.Repeat("5a", 16), key.Address())
			if got, err := Decrypt(data, typed); err != nil || got.Address() != key.Address() {
				t.Errorf("%+q, encrypted with %+q: %v, %v", typed, stored, got, err)
			}
		}
	}
}

// edit returns a key file with the JSON field at path set to value, or removed if value is nil.
func edit(t testing.TB, data []byte, value any, path ...string) []byte {
	t.Helper()
	var root map[string]any
	if err := json.Unmarshal(data, &root); err != nil {
		t.Fatal(err)
	}
	node := root
	for _, name := range path[:len(path)-1] {
		node = node[name].(map[string]any)
	}
	last := path[len(path)-1]
	if _, there := node[last]; !there {
		t.Fatalf("no member %v", path)
	}
	if node[last] = value; value == nil {
		delete(node, last)
	}
	changed, err := json.Marshal(root)
	if err != nil {
		t.Fatal(err)
	}
	return changed
}

// refusal is a test case: an invalid key file and the error that Decrypt must return.
type refusal struct {
	name string
	data []byte
	want error
}

func checkRefusals(t *testing.T, cases []refusal) {
	t.Helper()
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			key, err := Decrypt(c.data, passphrase)
			if !errors.Is(err, c.want) || key != nil {
				t.Fatalf("%v, %v, want %v", key, err, c.want)
			}
			if len(err.Error()) > 400 {
				t.Errorf("the error has %d bytes", len(err.Error()))
			}
		})
	}
}

func TestDecryptRejectsMalformedKeyFiles(t *testing.T) {
	good := quickFile(t, testKey(t))
	with := func(value any, path ...string) []byte { return edit(t, good, value, path...) }
	checkRefusals(t, []refusal{
		{"nothing", nil, ErrNotJSON},
		{"text", []byte("my key"), ErrNotJSON},
		{"cut short", good[:len(good)-1], ErrNotJSON},
		{"two files", append(append([]byte(nil), good...), good...), ErrNotJSON},
		{"too large", append(append([]byte(nil), good...), make([]byte, MaxFileSize)...), ErrTooLarge},
		{"an array", []byte("[]"), ErrDamaged},
		{"a string", []byte(`"key"`), ErrDamaged},
		{"null", []byte("null"), ErrVersion},
		{"empty object", []byte("{}"), ErrVersion},
		{"no version", with(nil, "version"), ErrVersion},
		{"version 1", with(1, "version"), ErrVersion},
		{"version 1 as text", with("1", "version"), ErrVersion},
		{"no version's text", with("", "version"), ErrVersion},
		{"version 4", with(4, "version"), ErrVersion},
		{"version 3.5", with(3.5, "version"), ErrVersion},
		{"no crypto", with(nil, "crypto"), ErrCipher},
		{"crypto is text", with("x", "crypto"), ErrDamaged},
		{"other cipher", with("aes-128-cbc", "crypto", "cipher"), ErrCipher},
		{"no cipher", with(nil, "crypto", "cipher"), ErrCipher},
		{"cipher is a number", with(1, "crypto", "cipher"), ErrDamaged},
		{"no ciphertext", with(nil, "crypto", "ciphertext"), ErrDamaged},
		{"29 bytes of key", with(strings.Repeat("00", 29), "crypto", "ciphertext"), ErrDamaged},
		{"other 31 bytes of key", with(strings.Repeat("00", 31), "crypto", "ciphertext"), ErrPassphrase},
		{"33 bytes of key", with(strings.Repeat("00", 33), "crypto", "ciphertext"), ErrDamaged},
		{"ciphertext not hexadecimal", with(strings.Repeat("0g", 32), "crypto", "ciphertext"), ErrDamaged},
		{"other ciphertext", with(strings.Repeat("00", 32), "crypto", "ciphertext"), ErrPassphrase},
		{"no iv", with(nil, "crypto", "cipherparams", "iv"), ErrDamaged},
		{"shorter iv that nothing proves", edit(t, with(nil, "address"), strings.Repeat("00", 15), "crypto", "cipherparams", "iv"), ErrDamaged},
		{"short iv", with("00", "crypto", "cipherparams", "iv"), ErrDamaged},
		{"no cipherparams", with(nil, "crypto", "cipherparams"), ErrDamaged},
		{"no mac", with(nil, "crypto", "mac"), ErrDamaged},
		{"short mac", with("00", "crypto", "mac"), ErrDamaged},
		{"other mac", with(strings.Repeat("00", 32), "crypto", "mac"), ErrPassphrase},
		{"other address", with(strings.Repeat("11", 20), "address"), ErrAddress},
		{"short address", with("11", "address"), ErrDamaged},
		{"address is a number", with(1, "address"), ErrDamaged},
		{"address not hexadecimal", with(strings.Repeat("zz", 20), "address"), ErrDamaged},
	})
}

func TestDecryptRejectsAWrongPassphrase(t *testing.T) {
	good := quickFile(t, testKey(t))
	for _, wrong := range []string{"", passphrase + " ", strings.ToUpper(passphrase), "correct horse e"} {
		if key, err := Decrypt(good, wrong); !errors.Is(err, ErrPassphrase) || key != nil {
			t.Errorf("passphrase %+q: %v, %v", wrong, key, err)
		}
	}
}

// KDF parameters are validated before the derivation runs. These cases would need up to 2^69 bytes.
func TestDecryptRefusesBadKDFParameters(t *testing.T) {
	good := quickFile(t, testKey(t))
	with := func(value any, path ...string) []byte { return edit(t, good, value, path...) }
	params := func(kdf string, params map[string]any) []byte {
		return edit(t, with(kdf, "crypto", "kdf"), params, "crypto", "kdfparams")
	}
	salt := strings.Repeat("5a", 32)
	scrypt := func(n, r, p any) []byte {
		return params("scrypt", map[string]any{"dklen": 32, "salt": salt, "n": n, "r": r, "p": p})
	}
	pbkdf2 := func(c any, prf string) []byte {
		return params("pbkdf2", map[string]any{"dklen": 32, "salt": salt, "c": c, "prf": prf})
	}
	checkRefusals(t, []refusal{
		{"other kdf", with("argon2id", "crypto", "kdf"), ErrKDF},
		{"no kdf", with(nil, "crypto", "kdf"), ErrKDF},
		{"long kdf name", with(strings.Repeat("x", 1<<12), "crypto", "kdf"), ErrKDF},
		{"no kdfparams", with(nil, "crypto", "kdfparams"), ErrKDF},
		{"kdfparams is an array", with([]int{1}, "crypto", "kdfparams"), ErrDamaged},
		{"dklen 16", with(16, "crypto", "kdfparams", "dklen"), ErrKDF},
		{"dklen huge", with(1<<30, "crypto", "kdfparams", "dklen"), ErrKDF},
		{"no salt", with(nil, "crypto", "kdfparams", "salt"), ErrDamaged},
		{"salt is a number", with(7, "crypto", "kdfparams", "salt"), ErrDamaged},
		{"salt not hexadecimal", with("zz", "crypto", "kdfparams", "salt"), ErrDamaged},
		{"salt too long", with(strings.Repeat("00", 257), "crypto", "kdfparams", "salt"), ErrDamaged},
		{"other salt", with(salt, "crypto", "kdfparams", "salt"), ErrPassphrase},
		{"n zero", scrypt(0, 8, 1), ErrDamaged},
		{"n one", scrypt(1, 8, 1), ErrDamaged},
		{"n negative", scrypt(-2, 8, 1), ErrDamaged},
		{"n least", scrypt(int64(-1<<63), 8, 1), ErrDamaged},
		{"n no power of two", scrypt(3, 8, 1), ErrDamaged},
		{"n with a fraction", scrypt(2.5, 8, 1), ErrDamaged},
		{"n as text", scrypt("2", 8, 1), ErrDamaged},
		{"n beyond 64 bits", scrypt(json.Number("36893488147419103232"), 8, 1), ErrDamaged},
		{"r zero", scrypt(2, 0, 1), ErrDamaged},
		{"p negative", scrypt(2, 8, -1), ErrDamaged},
		{"n hostile", scrypt(1<<25, 1, 1), ErrCost},
		{"n greatest", scrypt(int64(1<<62), 1, 1), ErrCost},
		{"r hostile", scrypt(2, 1<<24, 1), ErrCost},
		{"p hostile", scrypt(2, 1, 1<<24), ErrCost},
		{"r and p greatest", scrypt(2, int64(1<<63-1), int64(1<<63-1)), ErrCost},
		{"n by r hostile", scrypt(1<<20, 1<<5, 1), ErrCost},
		{"memory of p by r", scrypt(2, 1<<11, 1<<12), ErrCost},
		{"just over the memory", scrypt(1<<22, 1, 1), ErrCost},
		{"p by all", scrypt(1<<18, 8, 9), ErrCost},
		{"c zero", pbkdf2(0, pbkdf2Hash), ErrDamaged},
		{"c negative", pbkdf2(-1, pbkdf2Hash), ErrDamaged},
		{"c hostile", pbkdf2(1<<24+1, pbkdf2Hash), ErrCost},
		{"c greatest", pbkdf2(int64(1<<63-1), pbkdf2Hash), ErrCost},
		{"other prf", pbkdf2(1, "hmac-sha512"), ErrKDF},
		{"no prf", pbkdf2(1, ""), ErrKDF},
		{"pbkdf2 with other key", pbkdf2(1, pbkdf2Hash), ErrPassphrase},
	})
}

// A file that decrypts to an invalid private key is reported as damaged.
func TestDecryptRefusesOutOfRangeKeys(t *testing.T) {
	for _, digits := range []string{
		strings.Repeat("00", 32),
		strings.Repeat("ff", 32),
		"fffffffffffffffffffffffffffffffebaaedce6af48a03bbfd25e8cd0364141",
	} {
		secret, err := hex.DecodeString(digits)
		if err != nil {
			t.Fatal(err)
		}
		section, err := gethkeystore.EncryptDataV3(secret, []byte(passphrase), 2, 1)
		if err != nil {
			t.Fatal(err)
		}
		data, err := json.Marshal(map[string]any{"version": 3, "crypto": section})
		if err != nil {
			t.Fatal(err)
		}
		if key, err := Decrypt(data, passphrase); !errors.Is(err, ErrDamaged) || key != nil {
			t.Errorf("%s: %v, %v", digits, key, err)
		}
	}
}

// The KDF cost limits accept the parameters of go-ethereum (standard and light), ethers and the published vectors,
// and values exactly at the limits.
func TestKDFCostLimitsAcceptCommonParameters(t *testing.T) {
	for _, k := range []kdfParams{
		{N: 1 << 18, R: 8, P: 1}, {N: 1 << 12, R: 8, P: 6}, {N: 1 << 17, R: 8, P: 1},
		{N: 1 << 18, R: 1, P: 8}, {N: 1 << 18, R: 8, P: 8}, {N: 2, R: 1, P: 1},
	} {
		if err := k.checkScrypt(); err != nil {
			t.Errorf("%+v: %v", k, err)
		}
	}
	for _, c := range []int64{1, 262144, MaxPBKDF2Iterations} {
		k := kdfParams{C: c, PRF: pbkdf2Hash}
		if err := k.checkPBKDF2(); err != nil {
			t.Errorf("%d iterations: %v", c, err)
		}
	}
}

// cheap reports whether a file's key derivation is fast enough for a fuzz test.
func cheap(file *keyFile) bool {
	k := file.Crypto.KDFParams
	if file.Crypto.KDF == kdfPBKDF2 {
		return k.C <= 1<<10
	}
	return k.N*k.R*k.P <= 1<<10
}

// FuzzDecrypt checks that no file causes a panic, and that every parsed file is within the KDF cost limits.
// Expensive files are parsed but not decrypted.
func FuzzDecrypt(tf *testing.F) {
	f := fuzztest.New(tf)
	good, err := os.ReadFile("testdata/quick.json") // saved output of quickFile, whose salt is random
	if err != nil {
		f.Fatal(err)
	}
	f.Add(good)
	for _, path := range [][]string{{"version"}, {"address"}, {"id"}, {"crypto"}, {"crypto", "kdfparams"}, {"crypto", "mac"}} {
		f.Add(edit(f, good, nil, path...))
		f.Add(edit(f, good, "x", path...))
		f.Add(edit(f, good, 1e300, path...))
	}
	for _, name := range []string{"n", "r", "p", "dklen", "salt"} {
		f.Add(edit(f, good, int64(1)<<62, "crypto", "kdfparams", name))
	}
	f.Add([]byte(`{"version":3,"crypto":{"kdf":"pbkdf2","kdfparams":{"prf":1}}}`))
	f.Fuzz(func(t *testing.T, data []byte) {
		file, err := parse(data)
		if err != nil {
			if key, again := Decrypt(data, passphrase); key != nil || fmt.Sprint(again) != fmt.Sprint(err) {
				t.Errorf("parse says %v, Decrypt %v, %v", err, key, again)
			}
			return
		}
		k := file.Crypto.KDFParams
		if memory := 128 * k.R * (k.N + k.P); file.Crypto.KDF == kdfScrypt && (memory <= 0 || memory > MaxMemory) {
			t.Errorf("%d bytes of memory pass", memory)
		}
		if !cheap(file) {
			return
		}
		key, err := Decrypt(data, passphrase)
		if err == nil && file.hasAddress() && key.Address() != file.address {
			t.Error("the key is not that of the address")
		}
	})
}
