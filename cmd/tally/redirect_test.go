package main

import (
	"bytes"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

func TestCommandsNameARedirectWithoutItsToken(t *testing.T) {
	for _, status := range []int{http.StatusFound, http.StatusTemporaryRedirect} {
		proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path != "/sign-in" {
				http.Redirect(w, r, "/sign-in?token=sesame", status)
				return
			}
			_, _ = io.WriteString(w, "<html>Sign in</html>")
		}))
		defer proxy.Close()
		for _, arguments := range [][]string{
			{"status", "--rpc", proxy.URL},
			{"health", "--url", proxy.URL},
			{"approvals", "nonce", "0xf39Fd6e51aad88F6F4ce6aB8827279cffFb92266", "--service", proxy.URL},
		} {
			var out, errs bytes.Buffer
			code := execute(t.Context(), arguments, &out, &errs)
			if text := errs.String(); code == exitOK || !strings.Contains(text, "redirect") || strings.Contains(text, "sesame") {
				t.Errorf("%v with status %d: exit code %d\n%s", arguments, status, code, text)
			}
		}
	}
}
