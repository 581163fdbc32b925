package main

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"golang.org/x/text/encoding/unicode"

	"github.com/tallystick/tallystick/internal/testca"
	"github.com/tallystick/tallystick/node/setup/genesis"
	"github.com/tallystick/tallystick/test/compat/homes"
)

// Release 0.8.0 read such files. The check precedes the restart, so an upgrade that follows its advice stops no validator.
func TestConfigCheckNamesEachFileInUnmarkedUTF16AndItsRemedyWorks(t *testing.T) {
	if _, err := exec.LookPath("iconv"); err != nil {
		t.Skip("the remedy needs iconv")
	}
	dir := homesWithEveryTextFile(t)
	remedy := regexp.MustCompile("`(iconv [^`]+) old > new` if its first byte is zero, and otherwise with `(iconv [^`]+) old > new`")
	for _, name := range []string{
		"stopped/config.toml", "stopped/genesis.json", "stopped/keys/node_key.json", "stopped/keys/priv_validator_key.json",
		"stopped/data/priv_validator_state.json", "stopped/data/priv_validator_lock.json",
		"stopped/tls.crt", "stopped/tls.key", "stopped/api-keys.toml", "stopped/explorer-keys.toml",
		"stopped/webhooks.toml", "stopped/erp.secret",
		"signer/signer.json", "signer/keys/node_key.json", "signer/keys/priv_validator_key.json",
		"signer/data/priv_validator_state.json", "hsm/pin",
	} {
		for order, endianness := range map[string]unicode.Endianness{"LE": unicode.LittleEndian, "BE": unicode.BigEndian} {
			t.Run(name+"/"+order, func(t *testing.T) {
				home, _, _ := strings.Cut(name, "/")
				check, path := []string{"config", "check", "--home", filepath.Join(dir, home)}, filepath.Join(dir, name)
				original, err := os.ReadFile(path)
				if err != nil {
					t.Fatal(err)
				}
				t.Cleanup(func() { writeText(t, path, string(original)) })
				wide, err := unicode.UTF16(endianness, unicode.IgnoreBOM).NewEncoder().String(string(original))
				if err != nil {
					t.Fatal(err)
				}
				writeText(t, path, wide)

				var printed bytes.Buffer
				code := execute(t.Context(), check, &printed, &printed)
				commands := remedy.FindStringSubmatch(printed.String())
				if code != exitConfig || !strings.Contains(printed.String(), path) || commands == nil {
					t.Fatalf("exit code %d: %s", code, &printed)
				}
				command := commands[2]
				if wide[0] == 0 {
					command = commands[1]
				}
				converted, err := exec.CommandContext(t.Context(), "iconv", append(strings.Fields(command)[1:], path)...).Output()
				if err != nil || !bytes.Equal(converted, original) {
					t.Fatalf("%s did not restore the text: %v", command, err)
				}
				writeText(t, path, string(converted))
				tallyHere(t, check...)
			})
		}
	}
}

func TestConfigCheckNamesAWebhookThatWouldStopAndItsRemedyWorks(t *testing.T) {
	home := filepath.Join(homesWithEveryTextFile(t), "stopped")
	check, file, cursor := []string{"config", "check", "--home", home}, filepath.Join(home, "webhooks.toml"), filepath.Join(home, "data/webhooks/erp.json")
	tallyHere(t, check...) // the webhook has a cursor, and no `from`
	configure := func(name, more string) {
		writeText(t, file, fmt.Sprintf("[[webhook]]\nname = %q\nurl = \"https://erp.example\"\nsecret_file = \"erp.secret\"\n%s", name, more))
	}
	wantNamed := func(pattern string) {
		t.Helper()
		var printed bytes.Buffer
		if code := execute(t.Context(), check, &printed, &printed); code != exitConfig || !regexp.MustCompile(pattern).Match(printed.Bytes()) {
			t.Errorf("exit code %d, want %s: %s", code, pattern, &printed)
		}
	}
	configure("shop", "")
	wantNamed("webhook shop would stop, because it has neither a cursor nor `from`: .*rename erp.json to shop.json; otherwise, set `from`")
	configure("shop", "from = 1")
	tallyHere(t, check...)

	document, err := genesis.Read(filepath.Join(home, "genesis.json"))
	if err != nil {
		t.Fatal(err)
	}
	for _, stored := range []string{
		`"cursor":{"height":8,"index":0},"restored":{"nodeId":"another","cursor":{"height":8,"index":0}}`,
		`"cursor":null`,
		`"cursor":null,"rejected":{"from":99,"nextBlock":9}`,
	} {
		writeText(t, cursor, fmt.Sprintf(`{"networkId":%q,%s}`, document.Network.ID, stored))
		configure("erp", "")
		wantNamed("webhook erp would stop, because it has neither")
		configure("erp", "from = 9")
		tallyHere(t, check...)
	}
	configure("erp", "from = 99")
	wantNamed("from = 99 was beyond the next block.*set from = 9,")
}

// homesWithEveryTextFile returns a directory with the homes of a validator (stopped), a signer with a key file (signer) and a
// signer with an HSM (hsm).
func homesWithEveryTextFile(t *testing.T) string {
	dir := t.TempDir()
	if _, err := homes.Unpack("../../test/compat/testdata/b3fdabc/homes.tar.zst", dir); err != nil {
		t.Fatal(err)
	}
	in := func(name string) string { return filepath.Join(dir, name) }
	tallyHere(t, "signer", "init", "--home", in("signer"))
	tallyHere(t, "signer", "init", "--home", in("hsm"))
	tallyHere(t, "apikey", "new", "--account", "all", "--name", "erp", "--file", in("stopped/api-keys.toml"))
	tallyHere(t, "apikey", "new", "--account", "all", "--name", "staff", "--file", in("stopped/explorer-keys.toml"))
	testca.New(t).Install("localhost", in("stopped/tls.crt"), in("stopped/tls.key"))
	for name, text := range map[string]string{
		"stopped/config.toml": `rpc = {keys_file = "api-keys.toml", tls_cert = "tls.crt", tls_key = "tls.key"}
explorer = {listen = "127.0.0.1:8080", keys_file = "explorer-keys.toml"}
webhooks.file = "webhooks.toml"
`,
		"stopped/data/priv_validator_lock.json": `{"version": 1}`,
		"stopped/webhooks.toml":                 "[[webhook]]\nname = \"erp\"\nurl = \"https://erp.example\"\nsecret_file = \"erp.secret\"\n",
		"stopped/erp.secret":                    strings.Repeat("5e", 32) + "\n",
		"hsm/signer.json":                       fmt.Sprintf(`{"module": {"pinFile": %q}}`, in("hsm/pin")),
		"hsm/pin":                               "1234\n",
	} {
		writeText(t, in(name), text)
	}
	return dir
}

func writeText(t *testing.T, path, text string) {
	t.Helper()
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
}
