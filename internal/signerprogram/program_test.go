package signerprogram

import (
	"bufio"
	"bytes"
	"context"
	"encoding/asn1"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/big"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/btcsuite/btcd/btcec/v2"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

var _ client.TypedDataSigner = (*Program)(nil)

// patience is a timeout for hung tests, not a performance limit.
const patience = 5 * time.Minute

var digest = crypto.Keccak256([]byte("a transaction"))

func testKey(seed byte) *crypto.PrivateKey {
	key, err := crypto.PrivateKeyFromBytes(bytes.Repeat([]byte{seed}, 32))
	if err != nil {
		panic(err)
	}
	return key
}

// TestMain lets the test binary act as a signer program.
func TestMain(m *testing.M) {
	if len(os.Args) > 2 && os.Args[1] == "program" {
		actAsProgram(os.Args[2], os.Args[3:])
		return
	}
	os.Exit(m.Run())
}

func actAsProgram(behaviour string, arguments []string) {
	in := bufio.NewReader(os.Stdin)
	if behaviour == "serve" {
		_ = Serve(in, os.Stdout, Key{testKey(1).Address(), func(d crypto.Hash) ([]byte, error) {
			signature := testKey(1).Sign(d)
			return signature[:64], nil
		}})
		return
	}
	_, _ = in.ReadString('\n')
	if behaviour == "anonymous" {
		fmt.Println("{}")
		return
	}
	fmt.Printf("{\"address\":%q,\"later\":1}\r\n", testKey(1).Address())
	if behaviour == "deaf" { // neither reads nor exits
		time.Sleep(patience)
	}
	line, _ := in.ReadString('\n')
	switch behaviour {
	case "crash":
		fmt.Fprint(os.Stderr, "the device is unplugged")
		os.Exit(7)
	case "flood":
		for {
			fmt.Print(strings.Repeat("x", 1024))
		}
	case "echo":
		fmt.Fprintf(os.Stderr, "%q %s", arguments, line)
	case "print":
		fmt.Println(strings.ReplaceAll(arguments[0], "'", `"`))
	case "wrong":
		fmt.Printf("{\"signature\":%q}\n", testKey(2).Sign(digest))
	}
}

func start(t *testing.T, arguments string, stderr io.Writer) (*Program, error) {
	t.Helper()
	p, err := Start(t.Context(), `"`+os.Args[0]+`" program `+arguments, patience, stderr)
	if p != nil {
		t.Cleanup(func() { p.stop() })
	}
	return p, err
}

func mustStart(t *testing.T, arguments string, stderr io.Writer) *Program {
	t.Helper()
	p, err := start(t, arguments, stderr)
	if err != nil {
		t.Fatal(err)
	}
	return p
}

func TestConcurrentRequestsGetTheirOwnSignatures(t *testing.T) {
	p := mustStart(t, "serve", io.Discard)
	var all sync.WaitGroup
	for i := range byte(50) {
		all.Go(func() {
			if got, err := p.SignDigest(t.Context(), crypto.Hash{i}); err != nil || got != testKey(1).Sign(crypto.Hash{i}) {
				t.Errorf("digest %d: %s, %v", i, got, err)
			}
		})
	}
	all.Wait()
	if status := p.stop(); status != "exit status 0" {
		t.Errorf("after its input ended: %s", status)
	}
}

func TestSignerProgramReceivesUnexpandedArgumentsAndEIP712Data(t *testing.T) {
	network, err := ledger.NewNetwork("test", 7, crypto.Address{}, 0)
	if err != nil {
		t.Fatal(err)
	}
	body := &ledger.Body{Memo: "two\nlines", Op: &ledger.CastVote{Proposal: 1, Choice: ledger.ChoiceYes}}
	data, _ := json.Marshal(network.TypedData(body))
	for scheme, rest := range map[ledger.Scheme]string{ledger.SchemeTypedData: `,"typedData":` + string(data), ledger.SchemeBodyHash: ""} {
		var stderr strings.Builder
		p := mustStart(t, `echo  $HOME "two words" *;~ `, &stderr)
		_, _ = client.SignBody(t.Context(), p, network, body, scheme) // the program exits without signing
		want := fmt.Sprintf(`["$HOME" "two words" "*;~"] {"version":1,"method":"sign","digest":"%s"%s}`+"\n", network.Digest(body, scheme), rest)
		if stderr.String() != want {
			t.Errorf("got %s\nwant %s", &stderr, want)
		}
	}
}

func TestSignerKeepsReturningTheSameErrorAfterItsProgramFails(t *testing.T) {
	for arguments, want := range map[string]string{
		"crash":                      "ended without an answer (exit status 7)",
		"flood":                      "printed a line of more than 4096 bytes",
		"wrong":                      "signed with another key",
		"print {'error':'no'}":       `refused: "no"`,
		"print Welcome":              "printed an invalid response",
		"print {'signature':7}":      "printed an invalid response",
		"print {}":                   "returned an invalid signature",
		"print {'signature':'0x30'}": "returned an invalid signature",
	} {
		t.Run(arguments, func(t *testing.T) {
			t.Parallel()
			p := mustStart(t, arguments, io.Discard)
			_, err := p.SignDigest(t.Context(), digest)
			if err == nil || !strings.Contains(err.Error(), want) {
				t.Fatalf("got %v, want %q", err, want)
			}
			if _, again := p.SignDigest(t.Context(), digest); again != err {
				t.Errorf("the next request: %v", again)
			}
		})
	}
}

// The request is larger than a pipe's buffer, so even writing it blocks.
func TestAProgramThatHangsIsKilled(t *testing.T) {
	t.Parallel()
	p := mustStart(t, "deaf", io.Discard)
	p.timeout = time.Millisecond
	_, err := p.SignTypedData(t.Context(), digest, ledger.TypedData{PrimaryType: strings.Repeat("x", 1<<20)})
	if err == nil || !strings.Contains(err.Error(), "did not answer within 1ms") || p.stop() != "signal: killed" {
		t.Errorf("%v; %s", err, p.stop())
	}
}

func TestSignDigestReturnsWhenItsContextIsCancelled(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := mustStart(t, "deaf", io.Discard).SignDigest(ctx, digest); !errors.Is(err, context.Canceled) {
		t.Error(err)
	}
}

func TestStartingASignerProgramReportsErrors(t *testing.T) {
	for line, want := range map[string]string{
		" ": "on one line", "a\nb": "on one line", `a "b`: "on one line", `a --b="c d"`: "on one line",
		`""`: "cannot start", "./missing --pin secret": "cannot start",
		`"` + os.Args[0] + `" program anonymous secret`: "returned no address",
	} {
		_, err := Start(t.Context(), line, patience, io.Discard)
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "secret") {
			t.Errorf("%q: got %v, want %q", line, err, want)
		}
	}
}

func TestParseSignatureNormalisesEveryForm(t *testing.T) {
	key := testKey(1)
	want := key.Sign(digest)
	r, low := new(big.Int).SetBytes(want[:32]), new(big.Int).SetBytes(want[32:64])
	for _, s := range []*big.Int{low, new(big.Int).Sub(btcec.S256().N, low)} {
		der, err := asn1.Marshal([]*big.Int{r, s})
		if err != nil {
			t.Fatal(err)
		}
		rs := fmt.Sprintf("%064x%064x", r, s)
		for _, text := range []string{rs, "0x" + rs, rs + "00", rs + "01", rs + "1b", rs + "1c", hex.EncodeToString(der)} {
			if got, err := ParseSignature(text, digest, key.Address()); err != nil || got != want {
				t.Errorf("%s: %s, %v", text, got, err)
			}
			if _, err := ParseSignature(text, crypto.Hash{1}, key.Address()); !errors.Is(err, crypto.ErrSigner) {
				t.Errorf("%s over another digest: %v", text, err)
			}
		}
	}
	for _, text := range []string{"", "0x", "0x3", want.String() + "00", want.String() + "zz", strings.Repeat("00", 64), strings.Repeat("ff", 65)} {
		if _, err := ParseSignature(text, digest, key.Address()); err == nil {
			t.Errorf("%q is accepted", text)
		}
	}
}

func TestServeSignsNothingForAnInvalidRequest(t *testing.T) {
	key := Key{Sign: func(crypto.Hash) ([]byte, error) { t.Error("it signs"); return nil, nil }}
	for _, line := range []string{
		"hello", "null", `{"version":1,"method":"sign"}`, `{"version":1,"method":"sign","digest":"0x12"}`, `{"version":1,"method":"export"}`,
		fmt.Sprintf(`{"version":2,"method":"sign","digest":%q}`, digest), strings.Repeat(" ", maxRequestBytes+1),
	} {
		var out bytes.Buffer
		if err := Serve(strings.NewReader(line+"\n"), &out, key); err == nil || out.Len() > 0 {
			t.Errorf("%.60s: %v, %s", line, err, &out)
		}
	}
}
