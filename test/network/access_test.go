//go:build long

package network

import (
	"crypto/tls"
	"errors"
	"fmt"
	"net/http"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/tallystick/tallystick/node/setup/nodehome"

	"github.com/gorilla/websocket"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/internal/testca"
	"github.com/tallystick/tallystick/rpc/apikey"
	"github.com/tallystick/tallystick/rpc/wire"
)

// hangUp sends SIGHUP to validator i, and waits for a new occurrence of a log message.
func (n *Network) hangUp(i int, said string) {
	n.t.Helper()
	before := strings.Count(n.Log(i), said)
	if err := n.validators[i].process.Load().cmd.Process.Signal(syscall.SIGHUP); err != nil {
		n.t.Fatal(err)
	}
	n.Until("the log says "+said, func() error {
		if strings.Count(n.Log(i), said) == before {
			return errors.New("it does not")
		}
		return nil
	})
}

// A node with TLS serves clients with API keys, and health checks still work. SIGHUP revokes the key of an open
// WebSocket, loads a new certificate and tolerates invalid files. No secret is logged.
func TestNodeEnforcesTLSAndAPIKeysAndReloadsThemOnSIGHUP(t *testing.T) {
	t.Parallel()
	n := New(t, 1, Options{Config: func(_ int, c *config.Config) {
		c.RPC.TLSCert = "cert.pem"
		c.RPC.TLSKey = "key.pem"
		c.RPC.KeysFile = "keys.toml"
	}})
	home := string(n.Home(0))
	a := testca.New(t)
	install := func(name string) {
		a.Install(name, filepath.Join(home, "cert.pem"), filepath.Join(home, "key.pem"))
	}
	secrets := map[string]string{}
	keys := func(names ...string) {
		text := ""
		for _, name := range names {
			if secrets[name] == "" {
				secrets[name] = apikey.NewSecret()
			}
			text += apikey.Key{Name: name, Scopes: apikey.Read, Hash: apikey.HashOf(secrets[name])}.Entry()
		}
		write(t, filepath.Join(home, "keys.toml"), text)
	}
	install("first")
	keys("bank-a", "bank-b")
	n.Start(0)
	url := "https://" + n.validators[0].rpc
	var b *client.Client
	n.Until("the node answers", func() (err error) {
		b, err = client.DialWith(t.Context(), client.Options{APIKey: secrets["bank-b"], Authorities: a.Pool()}, url)
		return err
	})
	defer b.Close()

	// Check that tally commands, including the container's health check, work with TLS and API keys.
	write(t, filepath.Join(home, "ca.pem"), string(a.PEM))
	write(t, filepath.Join(home, "secret"), secrets["bank-a"]+"\n")
	for _, c := range []struct {
		code int
		env  []string
		args []string
		want string
	}{
		{0, nil, []string{"status", "--rpc", url, "--rpc-ca", home + "/ca.pem", "--api-key-file", home + "/secret"}, "height"},
		{0, []string{"TALLY_API_KEY=" + secrets["bank-a"], "TALLY_RPC_CA=" + home + "/ca.pem"}, []string{"status", "--rpc", url}, "height"},
		{0, nil, []string{"status", "--rpc", "wss" + strings.TrimPrefix(url, "https") + "/key/" + secrets["bank-a"], "--rpc-ca", home + "/ca.pem"}, "height"},
		{3, nil, []string{"status", "--rpc", url, "--rpc-ca", home + "/ca.pem"}, "--api-key-file"},
		{3, []string{"TALLY_API_KEY=tally_wrong"}, []string{"status", "--rpc", url, "--rpc-ca", home + "/ca.pem"}, "does not know the API key"},
		{5, []string{"TALLY_API_KEY=" + secrets["bank-a"]}, []string{"status", "--rpc", url, "--timeout", "5s"}, "certificate"},
		{0, nil, []string{"health", "--home", home}, "ok"},
		{0, nil, []string{"config", "check", "--home", home}, "is valid"},
	} {
		out, problems := n.tallyWith(c.env, c.code, c.want, c.args...)
		for name, secret := range secrets {
			if strings.Contains(out+problems, secret) {
				t.Errorf("tally %v shows the key of %s", c.args, name)
			}
		}
	}

	t.Run("explorer", func(t *testing.T) { explorerWithKey(t, n, url, home+"/ca.pem", secrets["bank-b"]) })

	// Open a WebSocket with the key that will be revoked.
	dialer := websocket.Dialer{TLSClientConfig: client.Options{Authorities: a.Pool()}.TLS(), HandshakeTimeout: stallTimeout}
	socket, _, err := dialer.Dial("wss"+strings.TrimPrefix(url, "https")+"/key/"+secrets["bank-a"], nil)
	if err != nil {
		t.Fatal(err)
	}
	defer socket.Close()
	if err := socket.SetReadDeadline(time.Now().Add(stallTimeout)); err != nil {
		t.Fatal(err)
	}
	if err := socket.WriteMessage(websocket.TextMessage, []byte(`{"jsonrpc":"2.0","id":1,"method":"ledger_status"}`)); err != nil {
		t.Fatal(err)
	}
	if _, raw, err := socket.ReadMessage(); err != nil || !strings.Contains(string(raw), "chainId") {
		t.Fatalf("%s, %v", raw, err)
	}

	// Reloading invalid files changes nothing.
	write(t, filepath.Join(home, "keys.toml"), "[[key]]\n")
	n.hangUp(0, "the new configuration was rejected")
	if err := socket.WriteMessage(websocket.TextMessage, []byte(`{"jsonrpc":"2.0","id":2,"method":"ledger_status"}`)); err != nil {
		t.Fatal(err)
	}
	if _, raw, err := socket.ReadMessage(); err != nil || !strings.Contains(string(raw), "chainId") {
		t.Fatalf("after a wrong file: %s, %v", raw, err)
	}

	install("second")
	keys("bank-b")
	n.hangUp(0, "configuration reloaded")
	if _, _, err := socket.ReadMessage(); !websocket.IsCloseError(err, websocket.ClosePolicyViolation) {
		t.Errorf("the WebSocket of the revoked key: %v", err)
	}
	// The calls below are retried only because a stalled machine can interrupt them.
	n.Until("the revoked key is refused on a new WebSocket", func() error {
		_, response, err := dialer.Dial("wss"+strings.TrimPrefix(url, "https"), http.Header{"Authorization": {"Bearer " + secrets["bank-a"]}})
		if err == nil {
			t.Fatal("the revoked key is taken on a new WebSocket")
		}
		if response == nil || response.StatusCode != http.StatusUnauthorized {
			return err
		}
		return nil
	})
	n.Until("the new certificate is shown", func() error {
		secure, err := tls.Dial("tcp", n.validators[0].rpc, client.Options{Authorities: a.Pool()}.TLS())
		if err != nil {
			return err
		}
		defer secure.Close()
		if name := secure.ConnectionState().PeerCertificates[0].Subject.CommonName; name != "second" {
			t.Fatalf("the certificate is %q", name)
		}
		return nil
	})
	n.Until("the revoked key is refused to our client", func() error {
		_, err := client.DialWith(t.Context(), client.Options{APIKey: secrets["bank-a"], Authorities: a.Pool()}, url)
		var e *client.Error
		if errors.As(err, &e) && e.Name == "keyUnknown" && e.Code == wire.CodeInvalidInput {
			return nil
		}
		if err == nil {
			t.Fatal("the revoked key is taken of our client")
		}
		return err
	})
	n.Until("the other key goes on", func() error {
		_, err := b.Status(t.Context())
		return err
	})
	n.Stop(0)

	log := n.FullLog(0)
	for name, secret := range secrets {
		if strings.Contains(log, secret) || strings.Contains(log, apikey.HashOf(secret).String()) {
			t.Errorf("the log has the key of %s", name)
		}
	}
	if !strings.Contains(log, fmt.Sprintf("removed=[%s]", "bank-a")) {
		t.Error("the log does not say whose key was removed")
	}
}

// accessDamages lists invalid TLS and API key files. The node must refuse to start, and name the file.
var accessDamages = []damage{
	{"certificate without a key", setting(`tls_cert = ""`, `tls_cert = "cert.pem"`), []string{"rpc.tls_cert", "rpc.tls_key", "set both"}},
	{"no certificate", setting("tls_cert = \"\"", "tls_cert = \"cert.pem\"", "tls_key = \"\"", "tls_key = \"key.pem\""), []string{"rpc.tls_cert", "cert.pem"}},
	{"keys of others", func(t *testing.T, home nodehome.Dir) {
		a := testca.New(t)
		a.Install("one", filepath.Join(string(home), "cert.pem"), filepath.Join(string(home), "unused.pem"))
		a.Install("two", filepath.Join(string(home), "unused.pem"), filepath.Join(string(home), "key.pem"))
		setting("tls_cert = \"\"", "tls_cert = \"cert.pem\"", "tls_key = \"\"", "tls_key = \"key.pem\"")(t, home)
	}, []string{"rpc.tls_key", "key.pem"}},
	{"no API keys", setting(`keys_file = ""`, `keys_file = "none.toml"`), []string{"rpc.keys_file", "none.toml"}},
	{"API keys are no TOML", func(t *testing.T, home nodehome.Dir) {
		write(t, filepath.Join(string(home), "bad.toml"), "[[key]\n")
		setting(`keys_file = ""`, `keys_file = "bad.toml"`)(t, home)
	}, []string{"rpc.keys_file", "bad.toml", "line 1"}},
	{"a page without a scheme", setting("allowed_origins = []", "allowed_origins = [\"app.example\"]"), []string{"rpc.allowed_origins", "app.example"}},
}

// setting replaces strings in the configuration file, in order.
func setting(pairs ...string) func(*testing.T, nodehome.Dir) {
	return func(t *testing.T, home nodehome.Dir) {
		t.Helper()
		for i := 0; i < len(pairs); i += 2 {
			replace(nodehome.Dir.ConfigFile, pairs[i], pairs[i+1])(t, home)
		}
	}
}
