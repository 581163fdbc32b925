//go:build long && !race

package api

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/tallystick/tallystick/internal/alloctest"
)

// The test sends 32 KiB values, the server's header size limit, for every parameter in the OpenAPI document.
func TestOversizedQueriesAreRefusedCheaply(t *testing.T) {
	const size = 32 << 10
	fill := func(unit string) string { return strings.Repeat(unit, size/len(unit)) }
	var unknown strings.Builder
	for i := 0; unknown.Len() < size; i++ {
		fmt.Fprintf(&unknown, "%x&", i)
	}
	h, _ := newHarness(t)
	refusals := 0
	for path, item := range h.document.Paths {
		if path == Prefix+"/events" { // the event stream is served by package explorer/live
			continue
		}
		base, query, _ := strings.Cut(h.fill(path, h.good()), "?")
		targets := []string{base + "?" + unknown.String() + query}
		for _, p := range item.Get.Parameters {
			for _, value := range []string{fill("1"), fill("1,"), fill("%00"), fill("x&" + p.Name + "=")} {
				if p.In == "path" {
					parts := strings.Split(base, "/")
					parts[strings.Count(path[:strings.Index(path, "{"+p.Name+"}")], "/")] = value
					targets = append(targets, strings.Join(parts, "/")+"?"+query)
				} else {
					targets = append(targets, base+"?"+p.Name+"="+value+"&"+query)
				}
			}
		}
		for _, target := range targets {
			got := alloctest.Serve(h, httptest.NewRequest(http.MethodGet, target, nil))
			if got.Status == http.StatusOK {
				continue
			}
			if refusals++; got.Excess > 0 || got.Status >= http.StatusInternalServerError {
				t.Errorf("%.120s: %+v", target, got)
			}
		}
	}
	if refusals < 10*len(h.document.Paths) {
		t.Errorf("only %d requests were refused", refusals)
	}
}
