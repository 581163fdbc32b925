package wal

import (
	"bytes"
	"encoding/binary"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/cometbft/cometbft/consensus"
	cmtcons "github.com/cometbft/cometbft/proto/tendermint/consensus"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func read(t *testing.T, path string) []byte {
	t.Helper()
	data, err := os.ReadFile(path)
	must(t, err)
	return data
}

// write creates a WAL with a single file that contains data, and returns the file's path.
func write(t *testing.T, data []byte) string {
	head := filepath.Join(t.TempDir(), "wal")
	must(t, os.WriteFile(head, data, 0o600))
	return head
}

func repaired(t *testing.T, data []byte) []byte {
	head := write(t, data)
	must(t, repair(head))
	return read(t, head)
}

// encode returns end-of-height markers as CometBFT writes them.
func encode(t *testing.T, heights ...int64) []byte {
	t.Helper()
	var out bytes.Buffer
	for _, h := range heights {
		must(t, consensus.NewWALEncoder(&out).Encode(&consensus.TimedWALMessage{Msg: consensus.EndHeightMessage{Height: h}}))
	}
	return out.Bytes()
}

func intactMarkers(t *testing.T, data []byte) (heights []int64) {
	must(t, Scan(write(t, data), func(m *cmtcons.WALMessage, _ bool) { heights = append(heights, m.GetEndHeight().Height) }, nil))
	return heights
}

func TestRecordsWithBadChecksumsAreReturnedOnlyByAnUncheckedScan(t *testing.T) {
	badChecksum := encode(t, 2)
	badChecksum[0] ^= 1
	torn := binary.BigEndian.AppendUint32(make([]byte, 4), 1000)
	for name, c := range map[string]struct {
		middle            []byte
		intact, unchecked []int64
	}{
		"no damage":    {encode(t, 2), []int64{1, 2, 3}, []int64{1, 2, 3}},
		"bad checksum": {badChecksum, []int64{1, 3}, []int64{1, 2, 3}},
		"torn record":  {torn, []int64{1, 3}, []int64{1, 3}},
		"zeros":        {make([]byte, 4096), []int64{1, 3}, []int64{1, 3}},
	} {
		data := slices.Concat(encode(t, 1), c.middle, encode(t, 3))
		if got := intactMarkers(t, data); !slices.Equal(got, c.intact) {
			t.Errorf("%s: Scan finds %v, want %v", name, got, c.intact)
		}
		var got []int64
		must(t, ScanUnchecked(write(t, data), func(m *cmtcons.WALMessage) { got = append(got, m.GetEndHeight().Height) }))
		if !slices.Equal(got, c.unchecked) {
			t.Errorf("%s: ScanUnchecked finds %v, want %v", name, got, c.unchecked)
		}
	}
}

func TestPayloadLimitMatchesCometBFT(t *testing.T) {
	tooLong := binary.BigEndian.AppendUint32(make([]byte, 4), maxPayloadBytes+1)
	_, err := consensus.NewWALDecoder(bytes.NewReader(tooLong)).Decode()
	if err == nil || !strings.Contains(err.Error(), strconv.Itoa(maxPayloadBytes)) {
		t.Errorf("CometBFT's limit is not %d bytes: %v", maxPayloadBytes, err)
	}
}

func TestRotatedWALFilesAreListedNewestFirst(t *testing.T) {
	head := filepath.Join(t.TempDir(), "cs.wal", "wal")
	if files, err := Files(head); err != nil || len(files) > 0 {
		t.Errorf("a missing WAL has the files %v: %v", files, err)
	}
	must(t, os.Mkdir(filepath.Dir(head), 0o700))
	for _, suffix := range []string{".998", ".bak"} {
		must(t, os.WriteFile(head+suffix, nil, 0o600))
	}
	must(t, update(head, func(w *consensus.BaseWAL) error {
		for height := range int64(2) {
			w.Group().RotateFile()
			must(t, w.WriteSync(consensus.EndHeightMessage{Height: height + 1}))
		}
		return nil
	}))
	files, err := Files(head)
	if want := []string{head, head + ".1000", head + ".999", head + ".998"}; err != nil || !slices.Equal(files, want) {
		t.Errorf("got the files %v, want %v: %v", files, want, err)
	}
}
