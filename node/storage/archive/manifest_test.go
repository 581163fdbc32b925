package archive

import (
	"bytes"
	"encoding/json"
	"io"
	"os"
	"reflect"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestManifestParserAcceptsReorderedFieldsAndRejectsInvalidJSON(t *testing.T) {
	text, err := os.ReadFile("testdata/manifest.json")
	var want Manifest
	var fields map[string]any
	must(t, err, json.Unmarshal(text, &want), json.Unmarshal(text, &fields))
	fields["unknown"] = map[string]any{"ranges": []int{1}}
	reordered, err := json.MarshalIndent(fields, "", "\t")
	must(t, err)
	for _, text := range [][]byte{text, reordered} {
		if got, err := parseManifest(bytes.NewReader(text), func() {}); err != nil || !reflect.DeepEqual(*got, want) {
			t.Errorf("got %+v, %v from %s", got, err, text)
		}
	}
	for end := range len(text) - 1 {
		_, err := parseManifest(bytes.NewReader(text[:end]), func() {})
		wantError(t, err, "truncated or corrupt")
	}
	_, err = parseManifest(bytes.NewReader(more(text)), func() {})
	wantError(t, err, "after the end")
	_, err = parseManifest(strings.NewReader(`{"network":"`+strings.Repeat("x", 2*maxValueBytes)+`"}`), func() {})
	wantError(t, err, "larger than the limit")
}

// The manifest here has 257 MiB, which exceeds the 256 MiB limit of release 0.5.0.
func TestManifestHasNoSizeLimit(t *testing.T) {
	text, err := os.ReadFile("testdata/manifest.json")
	must(t, err)
	padding := strings.Repeat(" ", 1<<15) + `"unknown":0,`
	parts := []io.Reader{bytes.NewReader(text[:1])}
	for range 257 << 5 {
		parts = append(parts, strings.NewReader(padding))
	}
	if m, err := parseManifest(io.MultiReader(append(parts, bytes.NewReader(text[1:]))...), func() {}); err != nil || m.Last() != 30 {
		t.Errorf("got %+v, %v", m, err)
	}
}

func TestArchiveReadTimesOutOnlyWithoutProgress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for pause, fails := range map[time.Duration]bool{silenceTimeout / 3: false, 3 * silenceTimeout: true} {
			e, err := whileResponding("volume", func(progress func()) (Extent, error) {
				for range 20 {
					progress()
					time.Sleep(pause)
				}
				return Extent{1, 30}, nil
			})
			if (err != nil) != fails || (e.Last == 0) != fails {
				t.Errorf("pauses of %s: %v, %v", pause, e, err)
			}
			time.Sleep(20 * pause) // lets the goroutine of a timed-out read finish
		}
	})
}
