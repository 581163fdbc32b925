//go:build long

package main

import (
	"bytes"
	"context"
	"crypto/ed25519"
	"encoding/hex"
	"encoding/json"
	"errors"
	"log/slog"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	cometed25519 "github.com/cometbft/cometbft/crypto/ed25519"
	"github.com/cometbft/cometbft/p2p"
	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"

	"github.com/tallystick/tallystick/node/setup/card"
	"github.com/tallystick/tallystick/node/validator/remotesigner"
	"github.com/tallystick/tallystick/test/network"
)

// asProgram is the environment variable that makes the test binary run as tally-signer.
const asProgram = "TEST_AS_TALLY_SIGNER"

func TestMain(m *testing.M) {
	if os.Getenv(asProgram) != "" {
		main()
	}
	os.Exit(m.Run())
}

const (
	library = "/usr/lib/softhsm/libsofthsm2.so" // the path on Debian
	chainID = "test"
	// patience is the timeout after which a test is considered hung.
	patience = 5 * time.Minute
)

// token is a directory with a SoftHSM token.
type token struct {
	t           *testing.T
	dir, pin    string
	environment []string
}

func newToken(t *testing.T) *token {
	t.Helper()
	if _, err := exec.LookPath("softhsm2-util"); err != nil {
		t.Skip("it needs SoftHSM: apt-get install softhsm2")
	}
	dir := t.TempDir()
	k := &token{t: t, dir: dir, pin: filepath.Join(dir, "pin")}
	settings := filepath.Join(dir, "softhsm2.conf")
	k.environment = append(os.Environ(), "SOFTHSM2_CONF="+settings, asProgram+"=1")
	err := errors.Join(os.Mkdir(filepath.Join(dir, "tokens"), 0o700), os.WriteFile(k.pin, []byte("1234\n"), 0o600),
		os.WriteFile(settings, []byte("directories.tokendir = "+dir+"/tokens\nobjectstore.backend = file\nlog.level = ERROR\n"), 0o600))
	if err != nil {
		t.Fatal(err)
	}
	k.add("1234")
	return k
}

// add initialises a further token with the label "tally".
func (k *token) add(pin string) {
	k.t.Helper()
	c := exec.Command("softhsm2-util", "--init-token", "--free", "--label", "tally", "--pin", pin, "--so-pin", "5678")
	c.Env = k.environment
	if out, err := c.CombinedOutput(); err != nil {
		k.t.Fatalf("%v: %s", err, out)
	}
}

// run runs tally-signer and waits for it to exit.
func (k *token) run(arguments ...string) (code int, out, problems string) {
	k.t.Helper()
	ctx, cancel := context.WithTimeout(k.t.Context(), patience)
	defer cancel()
	c := exec.CommandContext(ctx, os.Args[0], arguments...)
	c.Env = k.environment
	var o, e bytes.Buffer
	c.Stdout, c.Stderr = &o, &e
	if err := c.Run(); err != nil && c.ProcessState == nil {
		k.t.Fatal(err)
	}
	return c.ProcessState.ExitCode(), o.String(), e.String()
}

// module returns the command-line flags that select the key in the SoftHSM token.
func (k *token) module(more ...string) []string {
	return append([]string{"--module", library, "--token", "tally", "--pin-file", k.pin}, more...)
}

// init creates a signer in home and returns its public key.
func (k *token) init(home string) (public ed25519.PublicKey) {
	k.t.Helper()
	code, out, problems := k.run(append([]string{"init", "--json", "--home", home}, k.module()...)...)
	var made struct{ ConsensusKey string }
	if err := json.Unmarshal([]byte(out), &made); err != nil || code != 0 {
		k.t.Fatalf("%d, %v: %s", code, err, problems)
	}
	public, err := hex.DecodeString(strings.TrimPrefix(made.ConsensusKey, "0x"))
	if err != nil {
		k.t.Fatal(err)
	}
	return public
}

// If the HSM is misconfigured or unavailable, the error names the problem and nothing is signed.
func TestMisconfiguredHSMIsReportedWithItsCause(t *testing.T) {
	k := newToken(t)
	wrong, noLibrary := filepath.Join(k.dir, "wrong"), filepath.Join(k.dir, "library.so")
	if err := errors.Join(os.WriteFile(wrong, []byte("4321"), 0o600), os.WriteFile(noLibrary, []byte("text"), 0o600)); err != nil {
		t.Fatal(err)
	}
	refused := func(name string, want int, says string, arguments ...string) {
		t.Helper()
		if code, _, problems := k.run(arguments...); code != want || !strings.Contains(problems, says) {
			t.Errorf("%s: exit code %d: %s; want %d and %q", name, code, problems, want, says)
		}
	}
	home := filepath.Join(k.dir, "home")
	start := []string{"start", "--home", home, "--network", chainID, "--node", strings.Repeat("a", 40) + "@127.0.0.1:1"}
	refused("no signer", 3, "no signer found in", start...)
	refused("no such library", 3, "no such file", "init", "--home", home, "--module", k.dir+"/none.so", "--token", "tally", "--pin-file", k.pin)
	refused("no library", 3, "cannot be loaded", "init", "--home", home, "--module", noLibrary, "--token", "tally", "--pin-file", k.pin)
	refused("another token", 3, `its tokens are ["tally"`, "init", "--home", home, "--module", library, "--token", "other", "--pin-file", k.pin)
	refused("a wrong PIN", 3, "log in with the PIN in "+wrong, "init", "--home", home, "--module", library, "--token", "tally", "--pin-file", wrong)
	refused("no token said", 2, "--token", "init", "--home", home, "--module", library)
	refused("no key yet", 3, "no Ed25519 key with that label", append([]string{"init", "--home", home, "--signed-up-to", "7"}, k.module()...)...)
	k.init(home)
	other := filepath.Join(k.dir, "other")
	refused("a key that may have signed", 3, "--signed-up-to", append([]string{"init", "--home", other}, k.module()...)...)
	if code, _, problems := k.run(append([]string{"init", "--home", other, "--signed-up-to", "7"}, k.module()...)...); code != 0 {
		t.Errorf("a key that has signed up to a known height: %s", problems)
	}
	if err := os.RemoveAll(filepath.Join(k.dir, "tokens")); err != nil {
		t.Fatal(err)
	}
	refused("a module that is gone", 1, "HSM "+library, start...) // exit code 1, because an HSM outage may be temporary
}

// SoftHSM lists its tokens in a random order. The other tokens have another PIN, so a login to one of them fails.
func TestKeyIsFoundButNotCreatedAmongTokensWithOneLabel(t *testing.T) {
	k := newToken(t)
	home := filepath.Join(k.dir, "home")
	k.init(home)
	expect := func(want int, says string, arguments ...string) {
		t.Helper()
		if code, _, problems := k.run(arguments...); code != want || !strings.Contains(problems, says) {
			t.Errorf("%v: exit code %d: %s; want %d and %q", arguments[:2], code, problems, want, says)
		}
	}
	key := func(verb string, more ...string) []string { return append([]string{"key", verb}, k.module(more...)...) }
	expect(0, "", key("new")...)
	tokens := filepath.Join(k.dir, "tokens", "*")
	own, _ := filepath.Glob(tokens)
	for range 7 {
		k.add("4321")
	}
	expect(0, "", "prove", "--home", home)
	expect(0, "", key("show")...)
	expect(3, "several tokens", key("show", "--key-label", "next")...)
	expect(3, "several tokens", key("new", "--key-label", "next")...)
	initNext := append([]string{"init", "--home", filepath.Join(k.dir, "next")}, k.module("--key-label", "next")...)
	expect(3, "several tokens", initNext...)
	expect(3, "several tokens", append(initNext, "--signed-up-to", "7")...)

	all, _ := filepath.Glob(tokens)
	for _, dir := range all {
		if dir != own[0] && os.RemoveAll(dir) != nil {
			t.Fatal("cannot delete the unused token ", dir)
		}
	}
	expect(0, "", initNext...)
}

func TestProveCommandProvesPossessionOfAnHSMKey(t *testing.T) {
	k := newToken(t)
	home := filepath.Join(k.dir, "home")
	public := k.init(home)
	_, out, problems := k.run("prove", "--home", home)
	if key, err := card.ParseKeyProof([]byte(out)); err != nil || !bytes.Equal(key[:], public) {
		t.Errorf("got %s, %v, want 0x%x: %s", key, err, public, problems)
	}
}

// soon returns a context that times out after patience.
func soon(t *testing.T) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	t.Cleanup(cancel)
	return ctx
}

// vote returns a vote for the given height and block.
func vote(height int64, block byte) *cmtproto.Vote {
	hash := bytes.Repeat([]byte{block}, 32)
	return &cmtproto.Vote{
		Type: cmtproto.PrevoteType, Height: height, Timestamp: time.Now().UTC(), ValidatorAddress: make([]byte, 20),
		BlockID: cmtproto.BlockID{Hash: hash, PartSetHeader: cmtproto.PartSetHeader{Total: 1, Hash: hash}},
	}
}

// A signer that is killed while signing never double-signs, even if the node then requests a vote for another block.
func TestKilledSignerNeverDoubleSigns(t *testing.T) {
	k := newToken(t)
	home := filepath.Join(k.dir, "home")
	public, node := k.init(home), cometed25519.GenPrivKey()
	options := remotesigner.ClientOptions{
		Listen: "127.0.0.1:0", NodeKey: node, ChainID: chainID, Public: public, Log: slog.New(slog.DiscardHandler),
	}
	listen := func() *remotesigner.Client {
		t.Helper()
		client, err := remotesigner.Listen(options)
		if err != nil {
			t.Fatal(err)
		}
		options.Listen = client.Address() // the next listener reuses the address
		return client
	}
	client := listen()
	defer func() { _ = client.Close() }()
	start := func() *exec.Cmd {
		t.Helper()
		c := exec.Command(os.Args[0], "start", "--home", home, "--network", chainID, "--node", string(p2p.PubKeyToID(node.PubKey()))+"@"+client.Address())
		c.Env, c.Stderr = k.environment, t.Output()
		if err := c.Start(); err != nil {
			t.Fatal(err)
		}
		return c
	}
	signer := start()
	stop := func() {
		_ = signer.Process.Kill()
		_ = signer.Wait() // Wait always returns an error for a killed process
	}
	defer func() { stop() }()

	random := network.Random(t)
	kills := network.Rounds(t, 10, 40, 2000)
	refusals := 0
	signed := map[int64]byte{}
	height := int64(1)
	ask := func(block byte) {
		v := vote(height, block)
		if err := client.SignVote(chainID, v); err != nil {
			refusals++
			return
		}
		if before, is := signed[height]; is && before != block {
			t.Fatalf("at height %d it has signed for block %d and for block %d", height, before, block)
		}
		signed[height] = block
	}
	for i := range kills {
		if err := client.WaitReady(soon(t)); err != nil {
			t.Fatal(err)
		}
		for range random.IntN(10) {
			height++
			ask(1)
		}
		height++
		asked := make(chan struct{})
		go func() {
			defer close(asked)
			ask(1)
		}()
		// Wait until a random time during or just after the request.
		for moment := time.Now().Add(time.Duration(random.Int64N(int64(8 * time.Millisecond)))); time.Now().Before(moment); {
		}
		if i%3 != 0 {
			stop()
		}
		if i%3 != 1 {
			_ = client.Close() // simulates a node restart
			<-asked
			client = listen()
		}
		if i%3 != 0 {
			signer = start()
		}
		<-asked
		if err := client.WaitReady(soon(t)); err != nil {
			t.Fatal(err)
		}
		ask(2)
		ask(1)
	}
	if len(signed) < kills || refusals == 0 {
		t.Errorf("%d votes are signed, and %d refused", len(signed), refusals)
	}
	t.Logf("%d kills in %d votes, and %d second votes refused", kills, len(signed), refusals)
}
