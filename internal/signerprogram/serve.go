package signerprogram

import (
	"bufio"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"io"

	"github.com/tallystick/tallystick/crypto"
)

// Key is the key that Serve signs with.
type Key struct {
	Address crypto.Address
	// Sign returns a signature in any form that ParseSignature accepts, as bytes.
	Sign func(digest crypto.Hash) ([]byte, error)
}

// Serve answers requests until in ends. It signs every digest that it receives, and ignores the typed data. It returns
// after the first error, because a device that has failed or timed out may be unsafe to call again.
func Serve(in io.Reader, out io.Writer, key Key) error {
	requests := bufio.NewScanner(in)
	requests.Buffer(nil, maxRequestBytes)
	for requests.Scan() {
		answer, err := key.answer(requests.Bytes())
		if err != nil {
			return err
		}
		if err := json.NewEncoder(out).Encode(answer); err != nil {
			return err
		}
	}
	return requests.Err()
}

func (k Key) answer(line []byte) (response, error) {
	var r request
	switch err := json.Unmarshal(line, &r); {
	case err != nil:
		return response{}, fmt.Errorf("invalid request: %w", err)
	case r.Version == version && r.Method == methodAddress:
		return response{Address: k.Address}, nil
	case r.Version == version && r.Method == methodSign && r.Digest != nil:
		signature, err := k.Sign(*r.Digest)
		return response{Signature: "0x" + hex.EncodeToString(signature)}, err
	}
	return response{}, fmt.Errorf("invalid request: want version %d, and the method address, or sign with a digest", version)
}
