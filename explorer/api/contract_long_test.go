//go:build long

package api

import (
	"encoding/json"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"testing"

	"github.com/tallystick/tallystick/explorer/explorertest"
)

// hostile lists malformed and malicious parameter values.
var hostile = []string{
	"", " ", "0", "-1", "-0", "1e9", "1.5", "00", "NaN", "null", "true", "latest", "9007199254740992", "18446744073709551616", strings.Repeat("9", 400),
	"' OR 1=1; DROP TABLE blocks; --", `"; SELECT 1`, "<script>alert(1)</script>", `"><img src=x onerror=alert(1)>`,
	"%00", "\x00", "a\x00b", "\xff\xfe", "\u202e\u2066",
	"../../etc/passwd", "{{.}}", "${7*7}", "0x", "0x" + strings.Repeat("0", 40), "0x" + strings.Repeat("f", 64),
	"0x" + strings.Repeat("g", 40), strings.Repeat("A", 10_000),
	explorertest.HostileMemo, explorertest.HostileName, "2026-13-45", "9999-12-31", "-9999-01-01T00:00:00Z",
	"2026-01-01T00:00:00+99:99", "\r\nSet-Cookie: a=b", "*", "\"*\"", "NEAR(", "a AND", "^", "USD OR", "\\",
	"a NEAR b", "NEAR/2", "NOT a", "a:b", "words:a", "-a", "a*b", "%%", "_", "LIKE '%'", "0xabc", "0xabcdef0",
	"abcdef0", "0x" + strings.Repeat("a", 63), strings.Repeat("a", 41), "#", "#0", "1,000", "\xed\xa0\x80",
}

var markup = regexp.MustCompile(`(?i)<script|<img`)

// No parameter value may cause a 5xx status or an HTML response. Errors must be JSON.
func TestMaliciousAPIParametersCauseNoServerError(t *testing.T) {
	eachHarness(t, hostileParameters)
}

func hostileParameters(t *testing.T, h *harness) {
	asked := 0
	for path, item := range h.document.Paths {
		if path == Prefix+"/events" {
			continue
		}
		for _, p := range item.Get.Parameters {
			for _, value := range hostile {
				values := h.good()
				values[p.Name] = value
				target := h.fill(path, values)
				if p.In == "query" && !p.Required {
					target += map[bool]string{true: "&", false: "?"}[strings.Contains(target, "?")] + p.Name + "=" + url.QueryEscape(value)
				}
				w := h.get(target)
				asked++
				kind := w.Header().Get("Content-Type")
				switch {
				case w.Code >= 500:
					t.Errorf("%s: %d %s", target, w.Code, w.Body)
				case w.Code >= 400 && (kind != "application/problem+json" || !json.Valid(w.Body.Bytes())):
					t.Errorf("%s: %d as %s: %s", target, w.Code, kind, w.Body)
				case w.Code >= 300 && w.Code < 400: // the mux cleans "." and ".." out of paths
				case strings.Contains(kind, "html") || markup.MatchString(w.Header().Get("Location")):
					t.Errorf("%s: %s", target, kind)
				}
				if w.Code != http.StatusMovedPermanently && w.Code != http.StatusTemporaryRedirect &&
					strings.HasPrefix(kind, "application/") && value != "" && p.In == "query" {
					h.check(t, path, target, w)
				}
			}
		}
	}
	if asked < 3000 {
		t.Errorf("%d requests were made", asked)
	}
}
