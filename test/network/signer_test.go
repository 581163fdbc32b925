//go:build long

package network

import (
	"bytes"
	"crypto/x509"
	"encoding/hex"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	stded25519 "crypto/ed25519"

	"github.com/cometbft/cometbft/crypto/ed25519"
	cometjson "github.com/cometbft/cometbft/libs/json"
	cometlog "github.com/cometbft/cometbft/libs/log"
	"github.com/cometbft/cometbft/privval"

	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/node/devnet/devnettest"
	"github.com/tallystick/tallystick/node/setup/nodehome"
)

// apart is a validator's remote signer process.
type apart struct {
	n       *Network
	of      int // the validator's index
	home    nodehome.Dir
	log     string
	command []string // the signer's command line
	env     []string
	process *process
}

// signerIdentity is a signer's identity, as `tally signer` prints it.
type signerIdentity struct{ SignerID, ConsensusKey string }

func (n *Network) readSigner(out []byte) (made signerIdentity) {
	n.t.Helper()
	if json.Unmarshal(out, &made) != nil || made.ConsensusKey == "" {
		n.t.Fatalf("a signer is made with %s", out)
	}
	return made
}

// signerHome returns the home directory of validator i's signer.
func (n *Network) signerHome(i int) string { return string(n.Home(i)) + "-signer" }

// keyApart configures the stopped validator i to use the remote signer in the directory `home`. It does
// not start the signer.
func (n *Network) keyApart(i int, home string, made signerIdentity, program []string, env []string) *apart {
	n.t.Helper()
	v := n.validators[i]
	s := &apart{n: n, of: i, home: nodehome.Dir(home), log: home + ".log", env: env}
	c, err := config.Load(v.home.ConfigFile())
	if err != nil {
		n.t.Fatal(err)
	}
	c.Signer = config.Signer{Listen: devnettest.FreeAddress(n.t), Key: made.ConsensusKey, ID: made.SignerID}
	if err := config.Write(v.home.ConfigFile(), c); err != nil {
		n.t.Fatal(err)
	}
	s.command = append(program, "start", "--home", string(s.home), "--network", n.Ledger.ID, "--node", v.identity.NodeID+"@"+c.Signer.Listen)
	n.t.Cleanup(func() {
		s.kill()
		if n.t.Failed() {
			text, _ := os.ReadFile(s.log)
			n.t.Logf("the end of the log of the signer:\n%s", lastLines(string(text), shownLines))
		}
	})
	return s
}

// moveKeyToSigner gives the stopped validator i a remote signer, which is not started.
func (n *Network) moveKeyToSigner(i int) *apart {
	n.t.Helper()
	var invited struct{ Invitation, Checksum string }
	if err := json.Unmarshal([]byte(n.tally(0, "signer", "invite", "--json", "--home", n.signerHome(i))), &invited); err != nil {
		n.t.Fatal(err)
	}
	sealed := filepath.Join(n.t.TempDir(), "key.json")
	write(n.t, sealed, n.tally(0, "signer", "send", "--home", string(n.Home(i)), "--to", invited.Invitation, "--checksum", invited.Checksum))
	identity := n.readSigner([]byte(n.tally(0, "signer", "receive", "--json", "--home", n.signerHome(i), sealed)))
	return n.keyApart(i, n.signerHome(i), identity, []string{Build(n.t), "signer"}, nil)
}

func (s *apart) start() {
	s.n.t.Helper()
	var err error
	if s.process, err = launch(s.n.validators[s.of].host, s.log, s.command, s.env); err != nil {
		s.n.t.Fatal(err)
	}
}

func (s *apart) kill() {
	if s.process != nil {
		_ = s.process.cmd.Process.Kill() // it may have ended
		<-s.process.done
	}
}

// signed returns the signer's last-sign state.
func (s *apart) signed() (at privval.FilePVLastSignState) {
	s.n.t.Helper()
	data, err := os.ReadFile(s.home.ValidatorStateFile())
	if err == nil {
		err = cometjson.Unmarshal(data, &at)
	}
	if err != nil {
		s.n.t.Fatal(err)
	}
	return at
}

// waitSigned waits for the given number of additional signatures.
func (s *apart) waitSigned(times int) {
	s.n.t.Helper()
	last := s.signed()
	deadline := time.Now().Add(stallTimeout)
	for times > 0 { // poll here, because Network.Until polls too slowly to see every signature
		if now := s.signed(); !bytes.Equal(now.Signature, last.Signature) {
			last = now
			times--
		}
		if s.process.ended() || time.Now().After(deadline) {
			s.n.t.Fatalf("the signer signs no more, after height %d", last.Height)
		}
		time.Sleep(time.Millisecond)
	}
}

// A validator whose key is in SoftHSM never double signs, however often its signer and node are killed.
func TestRemoteSignerNeverDoubleSignsDespiteKills(t *testing.T) {
	t.Parallel()
	n := New(t, 4, Options{Config: slowBlocks})
	const who = 3
	s := n.softHSM(who)
	s.start()
	n.StartAll()
	load := n.StartLoad(LoadOptions{})
	random := Random(t)
	kills := Rounds(t, 4, 8, 1000)
	began := time.Now()
	for i := range kills {
		s.waitSigned(1 + random.IntN(5))
		if i%2 == 0 {
			s.kill()
			s.start()
		} else {
			n.Kill(who)
			n.Start(who)
		}
		if i%100 == 99 {
			n.VotedOnce()
			t.Logf("%d kills so far, and no second vote", i+1)
		}
	}
	s.waitSigned(3)
	n.WaitCaughtUp(n.All()...)
	load.Stop()
	load.Verify(n.All()...)
	n.forgotNothing()
	text, err := os.ReadFile(s.log)
	if err != nil {
		t.Fatal(err)
	}
	t.Logf("%d kills in %s, and %d second votes refused",
		kills, time.Since(began).Round(time.Second), strings.Count(string(text), "already signed a different"))
}

// softHSM moves a validator's key into a SoftHSM token, and leaves no other copy.
func (n *Network) softHSM(who int) *apart {
	n.t.Helper()
	library := "/usr/lib/softhsm/libsofthsm2.so"
	if _, err := exec.LookPath("softhsm2-util"); err != nil {
		n.t.Skip("it needs SoftHSM: apt-get install softhsm2")
	}
	dir := n.t.TempDir()
	tokens := filepath.Join(dir, "tokens")
	settings := filepath.Join(dir, "softhsm2.conf")
	pin := filepath.Join(dir, "pin")
	if err := os.Mkdir(tokens, 0o700); err != nil {
		n.t.Fatal(err)
	}
	write(n.t, settings, "directories.tokendir = "+tokens+"\nobjectstore.backend = file\nlog.level = ERROR\n")
	write(n.t, pin, "1234\n")
	env := []string{"SOFTHSM2_CONF=" + settings}
	run := func(program string, arguments ...string) []byte {
		n.t.Helper()
		c := exec.Command(program, arguments...)
		c.Env = append(cleanEnvironment(), env...)
		var errs bytes.Buffer
		c.Stderr = &errs
		out, err := c.Output()
		if err != nil {
			n.t.Fatalf("%s %s: %v\n%s%s", program, strings.Join(arguments, " "), err, out, &errs)
		}
		return out
	}
	run("softhsm2-util", "--init-token", "--free", "--label", "tally", "--pin", "1234", "--so-pin", "5678")
	key, err := nodehome.ReadValidatorKey(n.Home(who))
	if err != nil {
		n.t.Fatal(err)
	}
	encoded, err := x509.MarshalPKCS8PrivateKey(stded25519.PrivateKey(key.PrivKey.Bytes()))
	if err != nil {
		n.t.Fatal(err)
	}
	file := filepath.Join(dir, "key.pem")
	write(n.t, file, string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: encoded})))
	run("softhsm2-util", "--import", file, "--token", "tally", "--label", "validator", "--id", "01", "--pin", "1234")
	if err := errors.Join(os.Remove(file), os.Remove(n.Home(who).ValidatorKeyFile())); err != nil {
		n.t.Fatal(err)
	}
	program, home := BuildSigner(n.t), n.signerHome(who)
	out := run(program, "init", "--json", "--home", home, "--module", library, "--token", "tally", "--pin-file", pin, "--signed-up-to", "0")
	return n.keyApart(who, home, n.readSigner(out), []string{program}, env)
}

// The test moves a key from a node to a remote signer, and checks how the node reports a wrong or unreachable
// signer.
func TestValidatorVotesOnlyWhileItsRemoteSignerIsConnected(t *testing.T) {
	t.Parallel()
	n := New(t, 4, Options{Config: slowBlocks})
	const who = 3
	n.StartAll()
	n.Until("the validator has voted", func() error {
		n.ReadVotes(who)
		for vote := range n.votes {
			if vote.validator == n.Identity(who).ValidatorAddress {
				return nil
			}
		}
		return errors.New("its WAL has no vote")
	})
	out := n.tally(0, "signer", "invite", "--json", "--home", n.signerHome(who))
	var made struct{ Invitation, Checksum string }
	if err := json.Unmarshal([]byte(out), &made); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	send := []string{"signer", "send", "--home", string(n.Home(who)), "--to", made.Invitation, "--checksum", made.Checksum}
	if out := n.tally(1, send...); !strings.Contains(out, "another process") {
		t.Errorf("the key of a node that runs: %s", out)
	}
	n.Kill(who)
	// Truncate the last-sign state, as a power cut could. `tally signer send` must rebuild it from the WAL.
	write(t, n.Home(who).ValidatorStateFile(), "{")
	sealed := filepath.Join(t.TempDir(), "key.json")
	write(t, sealed, n.tally(0, send...))
	n.Start(who)
	if code, log := n.WaitExit(who); code != 3 || !strings.Contains(log, "was moved to another machine") {
		t.Errorf("the node without its key ends with exit code %d: %s", code, log)
	}
	out = n.tally(0, "signer", "receive", "--json", "--home", n.signerHome(who), sealed)
	s := n.keyApart(who, n.signerHome(who), n.readSigner([]byte(out)), []string{Build(t), "signer"}, nil)
	s.start()
	n.Start(who)
	n.WaitCaughtUp(who)
	s.waitSigned(5)

	// While the signer is offline, the node follows the chain without voting. It votes again when the signer
	// returns.
	s.kill()
	n.Until("the node says that it cannot vote", func() error {
		if log := n.Log(who); !strings.Contains(log, "remote signer disconnected") {
			return errors.New("it says nothing")
		}
		return nil
	})
	n.WaitCaughtUp(0)
	n.WaitCaughtUp(who)
	s.start()
	s.waitSigned(5)

	// With another validator down, the chain halts until the signer returns.
	n.Kill(2)
	s.kill()
	top := n.Height()
	n.Until("votes are refused", func() error {
		status, err := n.Monitor(who, "/readyz")
		if err == nil || !strings.Contains(err.Error()+string(status), "its remote signer is disconnected") {
			return fmt.Errorf("%s, %w", status, err)
		}
		return nil
	})
	s.start()
	n.WaitHeight(who, top+2)
	n.Start(2)
	n.WaitCaughtUp(n.All()...)

	// The signer must reject a second node that tries to use it.
	twin := n.Twin(who)
	n.Connect(twin, 0)
	n.validators[twin].program = n.validators[who].program
	second := s.listensToo(twin)
	n.Start(twin)
	if code, log := n.WaitExit(twin); code != 3 || !strings.Contains(log, "this signer serves the node "+n.Identity(who).NodeID) {
		t.Errorf("a second node ends with exit code %d: %s", code, log)
	}
	second()
	n.validators = n.validators[:twin]
	n.WaitCaughtUp(who)
	n.forgotNothing()
}

// Both the old and the new key are in remote signers. The test follows `tally member rotate-key --help`.
func TestConsensusKeyCanBeRotatedBetweenRemoteSigners(t *testing.T) {
	t.Parallel()
	n := New(t, 4, Options{Config: slowBlocks})
	const who = 2
	program := []string{Build(t), "signer"}
	s := n.moveKeyToSigner(who)
	s.start()
	n.StartAll()
	load := n.StartLoad(LoadOptions{})
	load.WaitReceipts(20)

	next := n.signerHome(who) + "-next"
	after := n.readSigner([]byte(n.tally(0, "signer", "init", "--json", "--home", next)))
	old, fresh := n.consensusAddress(who), addressOf(t, after.ConsensusKey)
	proof := next + "-proof.json"
	write(t, proof, n.tally(0, "signer", "prove", "--home", next))
	receipt := n.announceKey(old, fresh, n.keysOf(who), "--proof", proof)
	n.Stop(who)
	s.kill()
	s = n.keyApart(who, next, after, program, nil)
	s.start()
	n.Start(who)
	n.WaitCaughtUp(who)
	n.waitNewKey(fresh, receipt)
	load.Stop()
	load.Verify(n.All()...)
	top := n.SameChain(n.All()...)
	n.forgotNothing()
	n.Stop(0)
	n.handedOver(0, receipt.Height+2, top, old, fresh)
}

// addressOf returns the address of a consensus key.
func addressOf(t *testing.T, key string) []byte {
	t.Helper()
	public, err := hex.DecodeString(strings.TrimPrefix(key, "0x"))
	if err != nil {
		t.Fatal(err)
	}
	return ed25519.PubKey(public).Address()
}

// listensToo configures the node `twin` to use this signer too, and restarts the signer with both nodes' addresses.
func (s *apart) listensToo(twin int) (undo func()) {
	n := s.n
	n.t.Helper()
	c, err := config.Load(n.Home(twin).ConfigFile())
	if err != nil {
		n.t.Fatal(err)
	}
	c.Signer.Listen = devnettest.FreeAddress(n.t)
	if err := config.Write(n.Home(twin).ConfigFile(), c); err != nil {
		n.t.Fatal(err)
	}
	before := s.command
	s.command = append(before[:len(before):len(before)], "--node", n.Identity(twin).NodeID+"@"+c.Signer.Listen)
	s.kill()
	s.start()
	s.waitSigned(1)
	return func() { s.command = before }
}

// CometBFT's signer server stands in for third-party signers such as tmkms. One validator uses it through signer.listen.
// Another uses CometBFT's priv_validator_laddr, which bypasses the node's own signing checks.
func TestValidatorsWorkWithStandardCometBFTRemoteSigners(t *testing.T) {
	t.Parallel()
	const raw, ours = 2, 3
	n := New(t, 4, Options{Config: slowBlocks})
	for _, who := range []int{raw, ours} {
		home, address := n.Home(who), devnettest.FreeAddress(t)
		c, err := config.Load(home.ConfigFile())
		if err != nil {
			t.Fatal(err)
		}
		key, err := nodehome.ReadValidatorKey(home)
		if err != nil {
			t.Fatal(err)
		}
		if who == raw {
			c.Comet = map[string]any{"priv_validator_laddr": "tcp://" + address}
		} else {
			c.Signer = config.Signer{Listen: address, Key: fmt.Sprintf("0x%x", key.PubKey.Bytes())}
			if err := os.Remove(home.ValidatorKeyFile()); err != nil {
				t.Fatal(err)
			}
		}
		if err := config.Write(home.ConfigFile(), c); err != nil {
			t.Fatal(err)
		}
		dir := t.TempDir()
		file := privval.NewFilePV(key.PrivKey, filepath.Join(dir, "key"), filepath.Join(dir, "state"))
		// By default, the signer gives up after dialling for one second, and a node can take longer to start.
		const redial = 100 * time.Millisecond
		endpoint := privval.NewSignerDialerEndpoint(cometlog.NewNopLogger(), privval.DialTCPFn(address, stallTimeout, ed25519.GenPrivKey()),
			privval.SignerDialerEndpointRetryWaitInterval(redial), privval.SignerDialerEndpointConnRetries(int(stallTimeout/redial)))
		server := privval.NewSignerServer(endpoint, n.Ledger.ID, file)
		if err := server.Start(); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = server.Stop() })
	}
	n.StartAll()
	n.saysInLog(ours, "set signer.id")
	n.Kill(0) // the chain now needs every remaining vote
	n.WaitCaughtUp(1, raw, ours)
	n.Start(0)
	n.WaitCaughtUp(n.All()...)
	n.forgotNothing()
}
