//go:build long

package node

import (
	"bytes"
	"crypto/tls"
	"errors"
	"io"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/gorilla/websocket"

	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/internal/testca"
	"github.com/tallystick/tallystick/node/api"
	"github.com/tallystick/tallystick/node/blockreaders"
	"github.com/tallystick/tallystick/node/devnet/devnettest"
	"github.com/tallystick/tallystick/node/setup/nodehome"
	"github.com/tallystick/tallystick/node/storage/archiver"
	"github.com/tallystick/tallystick/rpc/apikey"
	"github.com/tallystick/tallystick/tools/doctor"
)

// put writes a file in a directory, and returns its path.
func put(t *testing.T, dir, name string, text []byte, mode os.FileMode) string {
	t.Helper()
	path := filepath.Join(dir, name)
	// WriteFile's mode is subject to the umask. The rename keeps a running node from reading a half-written file.
	noErrors(t, os.WriteFile(path+".new", text, mode), os.Chmod(path+".new", mode), os.Rename(path+".new", path))
	return path
}

// CheckFiles returns an error that names any invalid TLS or API key file. Risky but valid files cause a warning.
func TestInvalidTLSAndAPIKeyFilesAreRejected(t *testing.T) {
	dir := t.TempDir()
	a := testca.New(t)
	cert, key := a.Issue("node", time.Now().Add(90*24*time.Hour))
	expired, expiredKey := a.Issue("old", time.Now().Add(-time.Hour))
	soon, soonKey := a.Issue("soon", time.Now().Add(24*time.Hour))
	_, other := a.Issue("other", time.Now().Add(time.Hour))
	good := apikey.Key{Name: "a", Scopes: apikey.Read, Hash: apikey.HashOf("x")}.Entry()
	for name, text := range map[string][]byte{
		"cert.pem": cert, "key.pem": key, "expired.pem": expired, "expired-key.pem": expiredKey, "soon.pem": soon, "soon-key.pem": soonKey,
		"other-key.pem": other, "empty.pem": nil, "keys.toml": []byte(good), "bad.toml": []byte("[[key]]\nname = 7\n"),
	} {
		put(t, dir, name, text, 0o600)
	}
	put(t, dir, "marked.pem", append([]byte("\ufeff"), cert...), 0o600)
	put(t, dir, "marked-key.pem", append([]byte("\ufeff"), key...), 0o600)
	put(t, dir, "marked.toml", []byte("\ufeff"+good), 0o600)
	put(t, dir, "open-key.pem", key, 0o644)
	put(t, dir, "written.toml", []byte(good), 0o666)
	put(t, dir, "read.toml", []byte(good), 0o644)
	put(t, dir, "huge.toml", bytes.Repeat([]byte("#"), apikey.MaxFileBytes+1), 0o600)
	for _, c := range []struct {
		name            string
		cert, key, keys string
		want            []string // expected in the error; empty for success
		said            string   // expected in the log
	}{
		{"nothing", "", "", "", nil, ""},
		{"all good", "cert.pem", "key.pem", "keys.toml", nil, ""},
		{"absolute", filepath.Join(dir, "cert.pem"), filepath.Join(dir, "key.pem"), "", nil, ""},
		{"byte-order marks", "marked.pem", "marked-key.pem", "marked.toml", nil, ""},
		{"expired", "expired.pem", "expired-key.pem", "", nil, "has expired"},
		{"expires soon", "soon.pem", "soon-key.pem", "", nil, "expires soon"},
		{"open key", "cert.pem", "open-key.pem", "", nil, "the TLS key is world-readable"},
		{"readable keys", "", "", "read.toml", nil, "the API key file is world-readable"},
		{"no certificate", "none.pem", "key.pem", "", []string{"rpc.tls_cert", "none.pem"}, ""},
		{"no key", "cert.pem", "none.pem", "", []string{"rpc.tls_key", "none.pem"}, ""},
		{"another's key", "cert.pem", "other-key.pem", "", []string{"rpc.tls_cert", "cert.pem", "other-key.pem"}, ""},
		{"the two exchanged", "key.pem", "cert.pem", "", []string{"rpc.tls_cert", "key.pem"}, ""},
		{"an empty certificate", "empty.pem", "key.pem", "", []string{"empty.pem"}, ""},
		{"a directory", ".", "key.pem", "", []string{"rpc.tls_cert", "is not a regular file"}, ""},
		{"no keys", "", "", "none.toml", []string{"rpc.keys_file", "none.toml"}, ""},
		{"bad keys", "", "", "bad.toml", []string{"rpc.keys_file", "bad.toml", "line 2"}, ""},
		{"keys that everybody can change", "", "", "written.toml", []string{"written.toml", "chmod o-w"}, ""},
		{"huge keys", "", "", "huge.toml", []string{"huge.toml", "larger than"}, ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			settings := config.Default()
			settings.RPC.TLSCert = c.cert
			settings.RPC.TLSKey = c.key
			settings.RPC.KeysFile = c.keys
			var log bytes.Buffer
			err := doctor.CheckFiles(settings, nodehome.Dir(dir), slog.New(slog.NewTextHandler(&log, nil)))
			if (err == nil) != (c.want == nil) || !strings.Contains(log.String(), c.said) || c.said == "" && log.Len() > 0 {
				t.Fatalf("%v, and the log says %q", err, log.String())
			}
			for _, want := range c.want {
				if !strings.Contains(err.Error(), want) {
					t.Errorf("%v does not say %q", err, want)
				}
			}
		})
	}
}

// CheckFiles reads every file that the configuration names, and reports all problems together.
func TestProblemsWithConfiguredFilesAreReportedTogether(t *testing.T) {
	dir := t.TempDir()
	put(t, dir, "webhooks.toml", []byte("[[webhook]]\nname = \"erp\"\nurl = \"http://127.0.0.1:9000\"\nsecret_file = \"erp.secret\"\n"), 0o600)
	settings := config.Default()
	settings.RPC.KeysFile, settings.Webhooks.File = "none.toml", "webhooks.toml"
	settings.Comet = map[string]any{"frobnicate": true}
	settings.Storage.Archive = "webhooks.toml"
	var log bytes.Buffer
	err := doctor.CheckFiles(settings, nodehome.Dir(dir), slog.New(slog.NewTextHandler(&log, nil)))
	err = errors.Join(err, archiver.Check(settings.Storage, nodehome.Dir(dir)))
	for _, want := range []string{"none.toml", "erp.secret", "frobnicate", "storage.archive", "webhooks.toml is a file"} {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v does not say %q", err, want)
		}
	}
	settings.RPC.KeysFile = ""
	settings.Comet = nil
	settings.Storage.Archive = "made-later"
	put(t, dir, "erp.secret", []byte("0123456789abcdef \n"), 0o600)
	noErrors(t, archiver.Check(settings.Storage, nodehome.Dir(dir)))
	if err := doctor.CheckFiles(settings, nodehome.Dir(dir), slog.New(slog.NewTextHandler(&log, nil))); err != nil ||
		!strings.Contains(log.String(), "webhook=erp") {
		t.Errorf("%v, and the log says %q", err, log.String())
	}
}

// logText is a log that can be read while it is written.
type logText struct {
	mu   sync.Mutex
	text bytes.Buffer
}

func (l *logText) Write(b []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(b)
}

func (l *logText) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.String()
}

// secured is a running node with TLS, and with settings that a test can change.
type secured struct {
	*Node
	t         *testing.T
	authority *testca.Authority
	settings  config.Config
	log       *logText
	level     *slog.LevelVar
	when      chan os.Signal
	mu        sync.Mutex // guards settings
}

func newSecured(t *testing.T) *secured {
	t.Helper()
	net := newTestnet(t, 1)
	s := &secured{t: t, authority: testca.New(t), log: &logText{}, when: make(chan os.Signal, 1), level: new(slog.LevelVar)}
	s.settings = net.o.Configuration(0, net.files.Identities)
	s.settings.RPC.TLSCert = "cert.pem"
	s.settings.RPC.TLSKey = "key.pem"
	s.settings.RPC.KeysFile = "keys.toml"
	home := net.files.Home(0)
	s.authority.Install("first", filepath.Join(string(home), "cert.pem"), filepath.Join(string(home), "key.pem"))
	put(t, string(home), "keys.toml", nil, 0o600)
	n, err := New(s.settings, string(home), Options{
		Logger: slog.New(slog.NewTextHandler(s.log, &slog.HandlerOptions{Level: s.level})), Version: "test", BlockReaders: new(blockreaders.Services),
		Reload: api.Reload{When: s.when, Level: s.level, Read: func() (config.Config, error) {
			s.mu.Lock()
			defer s.mu.Unlock()
			return s.settings, nil
		}},
	})
	if err != nil {
		t.Fatal(err)
	}
	s.Node, net.nodes[0] = n, n
	if err := n.Start(t.Context()); err != nil {
		t.Fatal(err)
	}
	net.ready(0)
	return s
}

// ask sends an RPC request with the given API key. It returns the HTTP status, the name in the server's TLS certificate
// and the response body.
func (s *secured) ask(secret string) (status int, certificate string, body string) {
	s.t.Helper()
	transport := &http.Transport{TLSClientConfig: &tls.Config{RootCAs: s.authority.Pool()}, DisableKeepAlives: true}
	request, err := http.NewRequest(http.MethodPost, "https://"+s.RPCAddress(), strings.NewReader(`{"jsonrpc":"2.0","id":1,"method":"ledger_status"}`))
	if err != nil {
		s.t.Fatal(err)
	}
	request.Header.Set("Content-Type", "application/json")
	request.Header.Set("Authorization", "Bearer "+secret)
	response, err := (&http.Client{Transport: transport, Timeout: devnettest.Patience}).Do(request)
	if err != nil {
		s.t.Fatal(err)
	}
	defer response.Body.Close()
	raw, err := io.ReadAll(response.Body)
	if err != nil {
		s.t.Fatal(err)
	}
	return response.StatusCode, response.TLS.PeerCertificates[0].Subject.CommonName, string(raw)
}

// change edits the settings, triggers a reload, and waits for the given log message.
func (s *secured) change(f func(*config.Config), said string) {
	s.t.Helper()
	s.mu.Lock()
	f(&s.settings)
	s.mu.Unlock()
	before := strings.Count(s.log.String(), said)
	s.when <- syscall.SIGHUP
	deadline := time.Now().Add(devnettest.Patience)
	for strings.Count(s.log.String(), said) == before {
		if time.Now().After(deadline) {
			s.t.Fatalf("the log never says %q:\n%s", said, s.log)
		}
		time.Sleep(5 * time.Millisecond)
	}
}

const (
	taken   = "configuration reloaded"
	refused = "the new configuration was rejected"
)

// A running node reloads its API keys, limits, certificate and log level. If any is invalid, it applies none.
func TestReloadAppliesAllSettingsOrNone(t *testing.T) {
	t.Parallel()
	s := newSecured(t)
	home := string(s.home)
	secret := apikey.NewSecret()
	entry := apikey.Key{Name: "bank-a", Scopes: apikey.Read, Hash: apikey.HashOf(secret)}.Entry()
	nothing := func(*config.Config) {}
	wants := func(name string, status int, certificate string) {
		t.Helper()
		got, cert, body := s.ask(secret)
		if got != status || cert != certificate {
			t.Errorf("%s: HTTP %d (want %d) by the certificate %q (want %q): %s", name, got, status, cert, certificate, body)
		}
	}
	wants("before", http.StatusUnauthorized, "first")

	put(t, home, "keys.toml", []byte(entry), 0o600)
	s.change(nothing, taken)
	wants("added", http.StatusOK, "first")
	if !strings.Contains(s.log.String(), "bank-a") {
		t.Error("the log does not name the key that was added")
	}

	// An invalid keys file prevents the whole reload.
	s.authority.Install("second", filepath.Join(home, "cert.pem"), filepath.Join(home, "key.pem"))
	put(t, home, "keys.toml", []byte(entry+"[[key]]\n"), 0o600)
	s.change(nothing, refused)
	wants("wrong keys", http.StatusOK, "first")
	if !s.reloadFailed() {
		t.Error("the metric does not say that the last one failed")
	}
	put(t, home, "keys.toml", []byte("[[key.scopes]]\n"), 0o600) // this input made a version of the TOML parser panic
	s.change(nothing, refused)
	wants("keys within keys", http.StatusOK, "first")

	// An invalid certificate prevents the whole reload.
	put(t, home, "keys.toml", []byte(entry), 0o600)
	_, stray := s.authority.Issue("stray", time.Now().Add(time.Hour))
	was, err := os.ReadFile(filepath.Join(home, "key.pem"))
	if err != nil {
		t.Fatal(err)
	}
	put(t, home, "key.pem", stray, 0o600)
	s.change(func(c *config.Config) { c.Log.Level = "debug" }, refused)
	if s.level.Level() == slog.LevelDebug {
		t.Error("a rejected reload changed the log level")
	}
	wants("wrong certificate", http.StatusOK, "first")

	// An invalid setting prevents the whole reload.
	put(t, home, "key.pem", was, 0o600)
	s.change(func(c *config.Config) { c.RPC.Burst = 5 }, refused)
	wants("wrong setting", http.StatusOK, "first")

	s.change(func(c *config.Config) {
		c.RPC.Rate = 1
		c.RPC.Burst = 1
		c.Log.Level = "debug"
	}, taken)
	wants("a new certificate", http.StatusOK, "second")
	// The reload metric is updated after the log message is written, so poll for it.
	for deadline := time.Now().Add(devnettest.Patience); s.reloadFailed(); time.Sleep(5 * time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatal("the metric says that the last one failed")
		}
	}
	if s.level.Level() != slog.LevelDebug {
		t.Error("the log has its old level")
	}
	limited := false
	for i := 0; i < 50 && !limited; i++ { // 50 calls exceed the rate limit of one call per second
		_, _, body := s.ask(secret)
		limited = strings.Contains(body, "rateLimited")
	}
	if !limited {
		t.Error("no call is above the limit")
	}

	// Settings that need a restart are logged, and the others are applied.
	s.change(func(c *config.Config) {
		c.RPC.Rate = 0
		c.RPC.Burst = 0
		c.RPC.MaxBatch = 7
		c.RPC.TLSCert = ""
		c.RPC.TLSKey = ""
	}, "take effect only after a restart")
	wants("TLS stays", http.StatusOK, "second")
	for _, want := range []string{"rpc.max_batch", "rpc.tls_cert"} {
		if last := s.log.String()[strings.LastIndex(s.log.String(), "take effect only after a restart"):]; !strings.Contains(last, want) {
			t.Errorf("the log does not say that %s needs a restart: %s", want, last)
		}
	}

	put(t, home, "keys.toml", nil, 0o600)
	s.change(nothing, taken)
	wants("revoked", http.StatusUnauthorized, "second")
	if strings.Contains(s.log.String(), secret) {
		t.Error("the log has the secret")
	}
}

func TestJSONRPCFollowsTheKeyFileWithoutASignal(t *testing.T) {
	t.Parallel()
	s := newSecured(t)
	home := string(s.home)
	entry := func(name string) string {
		return apikey.Key{Name: name, Scopes: apikey.Read, Hash: apikey.HashOf(name)}.Entry()
	}
	accepts := func(secret string) bool {
		status, _, _ := s.ask(secret)
		return status == http.StatusOK
	}
	await := func(what string, condition func() bool) {
		t.Helper()
		for deadline := time.Now().Add(devnettest.Patience); !condition(); time.Sleep(50 * time.Millisecond) {
			if time.Now().After(deadline) {
				t.Fatalf("timed out waiting for %s:\n%s", what, s.log)
			}
		}
	}
	// The node follows the file that the last reload named.
	put(t, home, "other.toml", nil, 0o600)
	s.change(func(c *config.Config) { c.RPC.KeysFile = "other.toml" }, taken)
	put(t, home, "other.toml", []byte(entry("staff")+entry("leaked")), 0o600)
	await("the new key", func() bool { return accepts("leaked") })
	dialer := websocket.Dialer{TLSClientConfig: &tls.Config{RootCAs: s.authority.Pool()}}
	socket, _, err := dialer.Dial("wss://"+s.RPCAddress()+"/key/leaked", nil)
	if err != nil {
		t.Fatal(err)
	}
	defer socket.Close()
	noErrors(t, socket.WriteMessage(websocket.TextMessage, []byte(`{"jsonrpc":"2.0","id":1,"method":"eth_subscribe","params":["newHeads"]}`)))

	put(t, home, "other.toml", []byte(entry("staff")+"[[key]]\n"), 0o600)
	await("the alert", s.reloadFailed)
	if !accepts("staff") || !accepts("leaked") {
		t.Error("an invalid file changed the keys")
	}

	put(t, home, "other.toml", []byte(entry("staff")), 0o600)
	await("the end of the alert", func() bool { return !s.reloadFailed() })
	if !accepts("staff") || accepts("leaked") {
		t.Error("the corrected file is not in effect")
	}
	for err = socket.SetReadDeadline(time.Now().Add(devnettest.Patience)); err == nil; {
		_, _, err = socket.ReadMessage()
	}
	if !websocket.IsCloseError(err, websocket.ClosePolicyViolation) {
		t.Errorf("the revoked key's WebSocket ended with %v", err)
	}
}

// The server offers only HTTP/1.1, which WebSockets need. It rejects plaintext and versions below TLS 1.2.
func TestRPCServerRequiresTLS12AndHTTP1(t *testing.T) {
	t.Parallel()
	s := newSecured(t)
	dial := func(c *tls.Config) (*tls.Conn, error) {
		c.RootCAs = s.authority.Pool()
		return tls.Dial("tcp", s.RPCAddress(), c)
	}
	c, err := dial(&tls.Config{NextProtos: []string{"h2", "http/1.1"}})
	if err != nil {
		t.Fatal(err)
	}
	if p := c.ConnectionState().NegotiatedProtocol; p != "http/1.1" {
		t.Errorf("negotiated %q", p)
	}
	c.Close()
	if c, err := dial(&tls.Config{MaxVersion: tls.VersionTLS11, MinVersion: tls.VersionTLS10}); err == nil {
		t.Error("TLS 1.1 is spoken")
		c.Close()
	}
	if c, err := tls.Dial("tcp", s.RPCAddress(), &tls.Config{}); err == nil {
		t.Error("somebody who does not know the authority trusts the node")
		c.Close()
	}
	response, err := http.Post("http://"+s.RPCAddress(), "application/json", strings.NewReader(`{}`))
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusBadRequest {
		t.Errorf("in the clear: HTTP %d", response.StatusCode)
	}
	// The metrics server is separate, and does not use TLS.
	health, err := http.Get("http://" + s.MetricsAddress() + "/healthz")
	if err != nil {
		t.Fatal(err)
	}
	defer health.Body.Close()
	if health.StatusCode != http.StatusOK {
		t.Errorf("health: HTTP %d", health.StatusCode)
	}
}

func (s *secured) reloadFailed() bool {
	_, body := get(s.t, "http://"+s.MetricsAddress()+"/metrics")
	return strings.Contains(body, "tallystick_node_reload_failed 1\n")
}
