//go:build long

package main

import (
	"bufio"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/crypto/mnemonic"
	"github.com/tallystick/tallystick/node/setup/layout"
)

// In scripts, `tally test-signer INDEX [FAULT N]` is a deterministic signer program for one of the devnet's keys.
func init() {
	if len(os.Args) < 3 || os.Args[1] != "test-signer" {
		return
	}
	arguments := append(os.Args[2:], "", "")
	index, _ := strconv.Atoi(arguments[0])
	healthy, _ := strconv.Atoi(arguments[2])
	serveTestKey(uint32(index), arguments[1], healthy)
	os.Exit(0)
}

// serveTestKey acts as an external signer program. It answers the first `healthy` requests correctly, and then simulates
// the failure named by `fault`.
func serveTestKey(index uint32, fault string, healthy int) {
	key, _ := mnemonic.Derive(layout.Mnemonic, "", index)
	fmt.Fprintln(os.Stderr, "test signer started")
	for in := bufio.NewScanner(os.Stdin); in.Scan(); {
		var request struct{ Digest *crypto.Hash }
		if err := json.Unmarshal(in.Bytes(), &request); err != nil || request.Digest == nil {
			fmt.Printf("{\"address\":%q}\n", key.Address())
			continue
		}
		switch healthy--; {
		case healthy >= 0:
		case fault == "refuse":
			fmt.Println(`{"error":"rejected on the device"}`)
			continue
		case fault == "crash":
			os.Exit(9)
		case fault == "wrong":
			key, _ = mnemonic.Derive(layout.Mnemonic, "", index+1)
		}
		fmt.Printf("{\"signature\":%q}\n", key.Sign(*request.Digest))
	}
}

func TestCommandsSignWithExternalSignerPrograms(t *testing.T) {
	runMemberScripts(t, "testdata/signer", startMembers(t))
}

// The test runs the commands from docs/payments/signing.md to set up a SoftHSM token and give its key control of an account.
func TestSoftHSMKeySignsPaymentsAndVotes(t *testing.T) {
	if _, err := exec.LookPath("softhsm2-util"); err != nil {
		t.Skip("it needs SoftHSM: apt-get install softhsm2")
	}
	dir := t.TempDir()
	if out, err := exec.Command("go", "build", "-ldflags=-s", "-o", dir, "../tally-signer").CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	guide, err := os.ReadFile("../../docs/payments/signing.md")
	if err != nil {
		t.Fatal(err)
	}
	_, section, found := strings.Cut(string(guide), "### An HSM\n")
	if !found {
		t.Fatal("the guide has no section on HSMs")
	}
	examples := strings.Split(strings.ReplaceAll(section, "```sh", "```"), "```")
	rows := "to,amount,reference\n"
	for i := range 1000 {
		rows += fmt.Sprintf("0x90F79bf6EB2c4f870365E785982E1f101E93b906,0.25,INV-%d\n", i)
	}
	for name, text := range map[string]string{
		"softhsm2.conf": "directories.tokendir = " + dir + "\nlog.level = ERROR\n",
		"setup.sh":      examples[1],
		"takeover.sh":   examples[3],
		"suppliers.csv": rows,
		"words.txt":     layout.Mnemonic,
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	script, err := filepath.Abs("testdata/softhsm.sh")
	if err != nil {
		t.Fatal(err)
	}
	shell := exec.CommandContext(t.Context(), "sh", "-eux", script)
	shell.Dir, shell.Env = dir, append(os.Environ(), "HOME="+dir, "PATH="+dir+":"+os.Getenv("PATH"), "SOFTHSM2_CONF="+dir+"/softhsm2.conf",
		"TALLY_RPC="+startMembers(t), "TALLY_PASSPHRASE=x")
	if out, err := shell.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
}
