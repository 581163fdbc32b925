package rpc

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/gorilla/websocket"

	"github.com/tallystick/tallystick/rpc/apikey"
	"github.com/tallystick/tallystick/rpc/jsonrpc"
	"github.com/tallystick/tallystick/rpc/wire"
)

// keyed returns access rules that require a key, and the secrets by key name. There is one key for each set of
// scopes.
func keyed() (jsonrpc.Access, map[string]string) {
	a, secrets := jsonrpc.Access{KeysRequired: true}, map[string]string{}
	for s := apikey.Scopes(1); s <= apikey.All; s++ {
		secret := apikey.NewSecret()
		secrets[s.String()] = secret
		a.Keys = append(a.Keys, apikey.Key{Name: s.String(), Scopes: s, Hash: apikey.HashOf(secret)})
	}
	return a, secrets
}

// without returns the access rules with the named key removed.
func without(a jsonrpc.Access, name string) jsonrpc.Access {
	a.Keys = slices.DeleteFunc(slices.Clone(a.Keys), func(k apikey.Key) bool { return k.Name == name })
	return a
}

// as posts a request body with the given API key in the Authorization header. An empty key omits the header.
func (h *harness) as(secret, body string) *httptest.ResponseRecorder {
	header := map[string]string{}
	if secret != "" {
		header["Authorization"] = "Bearer " + secret
	}
	return h.send("/", body, header, "192.0.2.1:1")
}

func (h *harness) send(path, body string, header map[string]string, from string) *httptest.ResponseRecorder {
	r := httptest.NewRequest(http.MethodPost, path, strings.NewReader(body))
	r.Header.Set("Content-Type", "application/json")
	r.RemoteAddr = from
	for k, v := range header {
		r.Header.Set(k, v)
	}
	w := httptest.NewRecorder()
	h.ServeHTTP(w, r)
	return w
}

// outcome is the name of an answer's error, or "" for a result.
func outcome(t testing.TB, w *httptest.ResponseRecorder) string {
	t.Helper()
	a := readAnswer(t, w.Body.Bytes())
	if a.Error == nil {
		return ""
	}
	return a.Error.Data.Name
}

// The response says whether the key is missing or unknown, and has HTTP status 401, which clients do not retry.
func TestMissingOrUnknownAPIKeyIsRejected(t *testing.T) {
	access, secrets := keyed()
	good := secrets["read"]
	h := newHarness(t, jsonrpc.Options{Access: access})
	body := request("ledger_status")
	for _, c := range []struct{ name, path, authorization, want string }{
		{"no key", "/", "", "keyMissing"},
		{"an empty header", "/", "Bearer ", "keyMissing"},
		{"blanks", "/", "Bearer    ", "keyMissing"},
		{"no scheme", "/", good, "keyMissing"},
		{"another scheme", "/", "Basic " + good, "keyMissing"},
		{"a scheme run together", "/", "Bearer" + good, "keyMissing"},
		{"another key", "/", "Bearer " + apikey.NewSecret(), "keyUnknown"},
		{"a key cut off", "/", "Bearer " + good[:len(good)-1], "keyUnknown"},
		{"a key with more behind", "/", "Bearer " + good + "x", "keyUnknown"},
		{"a key with much behind", "/", "Bearer " + good + strings.Repeat("x", 5000), "keyUnknown"},
		{"a key in capitals", "/", "Bearer " + strings.ToUpper(good), "keyUnknown"},
		{"two keys", "/", "Bearer " + good + " " + good, "keyUnknown"},
		{"the hash of the key", "/", "Bearer " + apikey.HashOf(good).String(), "keyUnknown"},
		{"the name of the key", "/", "Bearer read", "keyUnknown"},
		{"another key in the path", "/key/" + apikey.NewSecret(), "", "keyUnknown"},
		{"an unknown key over a good one", "/key/" + good, "Bearer " + apikey.NewSecret(), "keyUnknown"},
		{"the key as a query", "/?key=" + good, "", "keyMissing"},
	} {
		t.Run(c.name, func(t *testing.T) {
			header := map[string]string{}
			if c.authorization != "" {
				header["Authorization"] = c.authorization
			}
			w := h.send(c.path, body, header, "192.0.2.1:1")
			a := readAnswer(t, w.Body.Bytes())
			if w.Code != http.StatusUnauthorized || w.Header().Get("WWW-Authenticate") != "Bearer" || a.Error == nil ||
				a.Error.Data.Name != c.want || a.Error.Code != wire.CodeInvalidInput || a.Error.Data.Hint == "" {
				t.Errorf("HTTP %d %s", w.Code, w.Body)
			}
			if strings.Contains(w.Body.String(), good[:20]) {
				t.Errorf("the answer repeats the key: %s", w.Body)
			}
			h.contract.checkError(t, "", a)
		})
	}
	for _, path := range []string{"/key/", "/key", "/key/" + good + "/", "/key/" + good + "/x", "/keys/" + good} {
		if w := h.send(path, body, nil, "192.0.2.1:1"); w.Code != http.StatusNotFound || strings.Contains(w.Body.String(), good) {
			t.Errorf("%s: HTTP %d %s", path, w.Code, w.Body)
		}
	}
	h.SetAccess(jsonrpc.Access{KeysRequired: true}) // an empty key file admits nobody
	if w := h.as(good, body); w.Code != http.StatusUnauthorized {
		t.Errorf("without any key: HTTP %d", w.Code)
	}
}

func TestAPIKeyIsAcceptedInHeaderOrPath(t *testing.T) {
	access, secrets := keyed()
	good, body := secrets["read"], request("ledger_status")
	h := newHarness(t, jsonrpc.Options{Access: access})
	for name, w := range map[string]*httptest.ResponseRecorder{
		"header":             h.as(good, body),
		"scheme in lower":    h.send("/", body, map[string]string{"Authorization": "bearer " + good}, "192.0.2.1:1"),
		"path":               h.send("/key/"+good, body, nil, "192.0.2.1:1"),
		"header over path":   h.send("/key/x", body, map[string]string{"Authorization": "Bearer " + good}, "192.0.2.1:1"),
		"path, other header": h.send("/key/"+good, body, map[string]string{"Authorization": "Basic cHJveHk6eA=="}, "192.0.2.1:1"),
	} {
		if w.Code != http.StatusOK || outcome(t, w) != "" {
			t.Errorf("%s: HTTP %d %s", name, w.Code, w.Body)
		}
	}
	open := newHarness(t, jsonrpc.Options{}) // this server requires no API key, and accepts any key that is sent
	for name, w := range map[string]*httptest.ResponseRecorder{
		"header": open.as("x", body), "path": open.send("/key/x", body, nil, "192.0.2.1:1"), "none": open.as("", body),
	} {
		if w.Code != http.StatusOK || outcome(t, w) != "" {
			t.Errorf("open node, %s: HTTP %d %s", name, w.Code, w.Body)
		}
	}
	// The usage page and CORS preflight requests need no key.
	for _, method := range []string{http.MethodGet, http.MethodOptions} {
		w := httptest.NewRecorder()
		h.ServeHTTP(w, httptest.NewRequest(method, "/", nil))
		if w.Code >= 300 {
			t.Errorf("%s: HTTP %d", method, w.Code)
		}
	}
}

// Each method is called with every set of scopes: singly, in a batch and over WebSocket.
func TestEveryMethodRequiresItsScope(t *testing.T) {
	access, secrets := keyed()
	h := newHarness(t, jsonrpc.Options{Access: access})
	address := "ws" + strings.TrimPrefix(listening(t, h).URL, "http")
	for name, secret := range secrets {
		c, _, err := websocket.DefaultDialer.Dial(address+"/key/"+secret, nil)
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		scopes, err := apikey.ParseScopes(strings.Split(name, ","))
		if err != nil {
			t.Fatal(err)
		}
		for _, m := range everyMethod {
			body := request(m.Name, "x") // invalid for most methods, but the scope is checked first
			say(t, c, body)
			var batch []json.RawMessage
			if err := json.Unmarshal(h.as(secret, "["+body+"]").Body.Bytes(), &batch); err != nil {
				t.Fatal(err)
			}
			for way, raw := range map[string][]byte{"single": h.as(secret, body).Body.Bytes(), "batch": batch[0], "WebSocket": hear(t, c)} {
				a := readAnswer(t, raw)
				refused := a.Error != nil &&
					(a.Error.Data.Name == "scopeMissing" ||
						bareErrors(m.Name) && strings.Contains(a.Error.Message, "API key with the scope"))
				if refused == scopes.Has(m.NeededScope()) {
					t.Errorf("%s with %s by %s: %s", m.Name, name, way, raw)
				}
				if refused {
					if string(a.ID) != "1" || a.Error.Code != wire.CodeInvalidInput || !strings.Contains(a.Error.Message, m.NeededScope().String()) {
						t.Errorf("%s with %s by %s: %s", m.Name, name, way, raw)
					}
					h.contract.checkError(t, m.Name, a)
				}
			}
		}
	}
}

// A key without the submit scope cannot submit a transaction through any method, whatever the method table declares.
func TestSubmissionRequiresSubmitScope(t *testing.T) {
	access, secrets := keyed()
	h := newHarness(t, jsonrpc.Options{Access: access})
	before := h.node.Height()
	nonce := uint64(0)
	for _, m := range everyMethod {
		for _, secret := range []string{"read,admin", "read", "admin"} {
			tx, raw := h.rawTx(t, nonce, 1)
			nonce++
			signed := map[string]any{"tx": tx.Body, "signatures": []any{map[string]any{"scheme": 0, "signature": hexOf(tx.Signatures[0].Signature[:])}}}
			for _, param := range []any{raw, signed} {
				h.as(secrets[secret], request(m.Name, param))
				h.as(secrets[secret], "["+request(m.Name, param, 1)+"]")
				h.as(secrets[secret], strings.Replace(request(m.Name, param), `"id":1,`, "", 1)) // the same call without a request ID
			}
		}
		if h.node.Height() != before {
			t.Fatalf("%s submitted a transaction without the scope submit", m.Name)
		}
	}
	_, raw := h.rawTx(t, nonce, 1)
	if w := h.as(secrets["submit"], request("ledger_sendRawTransaction", raw)); outcome(t, w) != "" || h.node.Height() == before {
		t.Errorf("with it: %s", w.Body)
	}
}

// privateNames matches the likely names of methods that manage keys or the host. No such method may be served, and
// no parameter may ask for a secret.
var privateNames = regexp.MustCompile(`(?i)^(personal|admin|debug|miner|txpool|engine|account|clef|keystore|wallet|dev|hardhat|anvil|evm)_|` +
	`(?i)_(sign|signTransaction|signTypedData.*|unlock.*|lock.*|import.*|export.*|newAccount|` +
	`ecRecover|sendTransactionAs|start.*|stop.*|add(Peer|Key).*|remove(Peer|Key).*|` +
	`(set|add|new|list|revoke)(Key|Scope|Access).*|modules)$`)

// No RPC method may manage or accept signing keys or API keys.
func TestNoRPCMethodManagesOrAcceptsPrivateKeysOrAPIKeys(t *testing.T) {
	h := newHarness(t, jsonrpc.Options{})
	for _, m := range everyMethod {
		if privateNames.MatchString(m.Name) {
			t.Errorf("%s is served", m.Name)
		}
		for _, p := range m.Params {
			if regexp.MustCompile(`(?i)private|secret|passw|passphrase|mnemonic|apikey`).MatchString(p.Name + p.Expects) {
				t.Errorf("%s asks for %s", m.Name, p.Name)
			}
		}
	}
	for _, method := range []string{
		"rpc_modules", "rpc_refuse", "personal_newAccount", "personal_importRawKey", "personal_unlockAccount", "personal_sign",
		"eth_sign", "eth_signTransaction", "eth_sendTransaction", "eth_signTypedData_v4", "admin_addPeer", "admin_nodeInfo", "admin_datadir",
		"debug_setHead", "txpool_content", "miner_start", "ledger_addKey", "ledger_setAccess", "account_new",
	} {
		for _, body := range []string{request(method), "[" + request(method) + "]"} {
			if w := h.post(body); !strings.Contains(w.Body.String(), `"methodNotFound"`) {
				t.Errorf("%s: %s", method, w.Body)
			}
		}
	}
}
