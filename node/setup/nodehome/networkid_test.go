package nodehome

import (
	"errors"
	"io/fs"
	"os"
	"testing"
)

func TestReadNetworkIDRejectsADamagedID(t *testing.T) {
	home := Dir(t.TempDir())
	if _, err := ReadNetworkID(home); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("without a document: %v", err)
	}
	for document, want := range map[string]string{
		`{"chain_id":"net","initial_height":"1","app_state":{"networkId":"net","assets":[]}}`: "net",
		"\ufeff{\"chain_id\":\"net\",\r\n\"app_state\":{\"networkId\":\"net\"}}":              "net",
		`{"chain_id":"nut","app_state":{"networkId":"net"}}`:                                  "",
		`{"chain_id":"net","app_state":{"networkId":"net"`:                                    "",
		`{}`: "",
	} {
		if err := os.WriteFile(home.GenesisFile(), []byte(document), 0o600); err != nil {
			t.Fatal(err)
		}
		if got, err := ReadNetworkID(home); got != want || (err == nil) != (want != "") {
			t.Errorf("%s: got %q, %v; want %q", document, got, err, want)
		}
	}
}
