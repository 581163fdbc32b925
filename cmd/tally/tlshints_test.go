package main

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/tallystick/tallystick/client"
)

func TestMistakesWithTLSHaveHints(t *testing.T) {
	server := httptest.NewTLSServer(http.NotFoundHandler())
	defer server.Close()
	for scheme, want := range map[string]string{"https": "--rpc-ca", "wss": "--rpc-ca", "http": "https://"} {
		node, err := client.Dial(t.Context(), scheme+strings.TrimPrefix(server.URL, "https"))
		if err == nil {
			_, err = node.Status(t.Context())
			node.Close()
		}
		if e, ok := errors.AsType[*client.Error](err); !ok || !strings.Contains(commandHint(e), want) {
			t.Errorf("%s: %v", scheme, err)
		}
	}
}
