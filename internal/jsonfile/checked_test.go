package jsonfile

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/netip"
	"reflect"
	"testing"

	"github.com/tallystick/tallystick/internal/fuzztest"
)

// FuzzUnmarshalChecked compares the values and errors of UnmarshalChecked with those of Unmarshal.
func FuzzUnmarshalChecked(tf *testing.F) {
	type item struct {
		Text    string     `json:"t,omitempty"`
		Address netip.Addr `json:"a,omitzero"`
		Number  *uint8     `json:"n"`
	}
	type document struct {
		item
		Items []item           `json:"l"`
		Raw   *json.RawMessage `json:"r"`
	}
	f := fuzztest.New(tf)
	for _, seed := range []string{
		`{"\u0074":"\n\ud83d\ude00","a":"::1","n":7,"l":[{},{"n":null}],"r":[1]}`, `{"l":[]}`, `{"l":null,"r":null}`, `[]`,
		"{\n\"l\":[{},\n{\"a\":\n\"x\"}]}", `{"l":[1]}`, `{"l":{}}`, `{"n":256,"a":"x"}`, `{"a":1}`, `{"t":[]}`,
	} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		var got, want document
		if data = bytes.TrimSpace(data); Check(data, SchemaOf(got)) != nil {
			return
		}
		gotErr, wantErr := UnmarshalChecked(data, &got), Unmarshal(data, &want)
		if fmt.Sprint(gotErr) != fmt.Sprint(wantErr) || gotErr == nil && !reflect.DeepEqual(got, want) {
			t.Errorf("%s: got %+v, %v; want %+v, %v", data, got, gotErr, want, wantErr)
		}
	})
}
