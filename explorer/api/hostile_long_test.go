//go:build long

package api

import (
	"encoding/base64"
	"encoding/json"
	"net/http"
	"net/url"
	"strings"
	"testing"
)

func TestExtremeTimesAndHeightsCauseNoServerError(t *testing.T) {
	eachHarness(t, func(t *testing.T, h *harness) {
		for path, item := range h.document.Paths {
			for _, p := range item.Get.Parameters {
				if p.In != "query" || p.Name != "from" && p.Name != "to" && p.Name != "time" && p.Name != "height" {
					continue
				}
				target := h.fill(path, h.good())
				target += map[bool]string{true: "&", false: "?"}[strings.Contains(target, "?")] + p.Name + "="
				for _, value := range []string{
					"0", "1", "1800000000", "253402300800", "9223372036854775", "9223372036854776", "9007199254740990",
					"9007199254740991", "9007199254740992",
					"9223372036854775807", "9223372036854775808", "18446744073709551615", "18446744073709551616",
					"1969-12-31", "1970-01-01", "9999-12-31", "0001-01-01T00:00:00Z", "9999-12-31T23:59:59-23:59",
				} {
					got := h.get(target + url.QueryEscape(value))
					if got.Code != http.StatusOK && got.Code != http.StatusNotFound && got.Code != http.StatusUnprocessableEntity {
						t.Errorf("%s%s: %d %s", target, value, got.Code, got.Body)
					}
					h.check(t, path, target+value, got)
				}
			}
		}
	})
}

// The API may accept or reject a corrupted pagination cursor, but must never return a 5xx status.
func TestTamperedCursorsCauseNoServerError(t *testing.T) {
	eachHarness(t, func(t *testing.T, h *harness) {
		tampered := 0
		for path, item := range h.document.Paths {
			for _, p := range item.Get.Parameters {
				if p.Name != "cursor" {
					continue
				}
				target := h.fill(path, h.good())
				target += map[bool]string{true: "&", false: "?"}[strings.Contains(target, "?")] + "limit=1"
				var page struct{ Next *string }
				if err := json.Unmarshal(h.get(target).Body.Bytes(), &page); err != nil {
					t.Fatal(target, err)
				}
				if page.Next == nil {
					continue
				}
				for _, cursor := range tamper(*page.Next) {
					tampered++
					got := h.get(target + "&cursor=" + url.QueryEscape(cursor))
					if got.Code != http.StatusOK && got.Code != http.StatusUnprocessableEntity {
						t.Errorf("%s, cursor %q: %d %s", target, cursor, got.Code, got.Body)
					}
					h.check(t, path, target, got)
				}
			}
		}
		if tampered < 1000 {
			t.Errorf("only %d cursors were tampered with", tampered)
		}
	})
}

// tamper returns corrupted variants of a cursor.
func tamper(cursor string) (list []string) {
	raw, err := base64.RawURLEncoding.DecodeString(cursor)
	if err != nil {
		raw = []byte(cursor)
	}
	add := func(b []byte) { list = append(list, base64.RawURLEncoding.EncodeToString(b)) }
	for i := range raw {
		for _, b := range []byte{0, 1, 0x7f, 0x80, 0xff, raw[i] + 1, raw[i] - 1} {
			other := append([]byte{}, raw...)
			other[i] = b
			add(other)
		}
		add(raw[:i])
	}
	all := func(b byte) []byte {
		return append(raw[:1:1], []byte(strings.Repeat(string(rune(b)), max(len(raw)-1, 0)))...)
	}
	greatest := append(raw[:1:1], 0x7f)
	for range 7 {
		greatest = append(greatest, 0xff)
	}
	add(all(0))
	add(all(0x7f))
	add(greatest)
	add(append(greatest, greatest[1:]...))
	add(append(raw[:len(raw):len(raw)], 0))
	add([]byte(strings.Repeat("A", 299)))
	return append(list, cursor+"=", cursor+"\x00", " "+cursor, "%"+cursor, cursor+cursor, strings.ToUpper(cursor), strings.ToLower(cursor))
}
