package wal

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"os"
	"strings"
	"testing"
	"testing/synctest"

	cmtcons "github.com/cometbft/cometbft/proto/tendermint/consensus"
	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"
)

func admitAll(*cmtcons.WALMessage) bool { return true }

func stepRecord(t *testing.T, height int64, step string) []byte {
	raw, err := Encode(&cmtcons.WALMessage{
		Sum: &cmtcons.WALMessage_EventDataRoundState{
			EventDataRoundState: &cmtproto.EventDataRoundState{Height: height, Step: step},
		},
	})
	must(t, err)
	return raw
}

// records encodes one WAL record per character of text. A digit is the end-of-height marker for that height, and a letter
// is an ordinary record. "?" is an intact record without a message. "!" is a corrupt record that embeds the marker for
// height 7.
func records(t *testing.T, text string) (data []byte) {
	for _, c := range text {
		raw := stepRecord(t, 0, string(c))
		switch {
		case '0' <= c && c <= '9':
			raw = encode(t, int64(c-'0'))
		case c == '?':
			raw = []byte{0, 0, 0, 0, 0, 0, 0, 2, 2<<3 | 2, 0}
			binary.BigEndian.PutUint32(raw, crc32.Checksum(raw[headerBytes:], castagnoli))
		case c == '!':
			raw = stepRecord(t, 0, string(encode(t, 7)))
			raw[0]++
		}
		data = append(data, raw...)
	}
	return data
}

// writeFiles creates a WAL with one file per "|"-separated section of text, and returns the path of the newest file. The
// older files are numbered from first.
func writeFiles(t *testing.T, first int, text string) string {
	files := strings.Split(text, "|")
	head := write(t, records(t, files[len(files)-1]))
	for i, content := range files[:len(files)-1] {
		must(t, os.WriteFile(fmt.Sprintf("%s.%03d", head, first+i), records(t, content), 0o600))
	}
	return head
}

func replayed(t *testing.T, head string, committed int64) []byte {
	stream, err := Replay(head, committed, admitAll)
	must(t, err)
	data, err := io.ReadAll(stream)
	must(t, errors.Join(err, stream.Close()))
	return data
}

func TestWALReplayReturnsOnlyTheRecordsOfTheCurrentHeight(t *testing.T) {
	for name, c := range map[string]struct {
		first     int
		files     string
		committed int64
		want      string
		trimmed   bool
	}{
		"empty":              {0, "", 7, "", false},
		"several files":      {0, "06a|b7c|0d", 7, "c0d", false},
		"repeated marker":    {0, "07a|7b7c", 7, "b7c", false},
		"first height":       {0, "0a|0b", 0, "0a0b", false},
		"first height ended": {0, "0a1|0b", 0, "", false},
		"next marker":        {0, "07a|8b", 7, "", false},
		"missing marker":     {0, "0a", 7, "", false},
		"earlier marker":     {3, "a6|b", 7, "", true},
		"overflowed":         {3, "0a|b", 7, "0ab", true},
		"only the head":      {0, "ab", 7, "ab", true},
		"nested marker":      {3, "a!b|c", 7, "abc", true},
		"damaged start":      {0, "!a", 7, "", false},
		"undecodable":        {0, "07a?b", 7, "ab", false},
	} {
		head := writeFiles(t, c.first, c.files)
		if got := replayed(t, head, c.committed); !bytes.Equal(got, records(t, c.want)) {
			t.Errorf("%s: got %q, want the records %q", name, got, c.want)
		}
		if trimmed, err := Trimmed(head); err != nil || trimmed != c.trimmed {
			t.Errorf("%s: trimmed=%t: %v", name, trimmed, err)
		}
	}
}

func TestReplayIgnoresFileChangesAfterOpening(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		head := writeFiles(t, 0, "07a|b")
		stream, err := Replay(head, 7, admitAll)
		must(t, err)
		defer stream.Close()
		must(t, errors.Join(os.WriteFile(head, records(t, "bc"), 0o600), os.Rename(head, head+".001"), os.Remove(head+".000")))
		if got, err := io.ReadAll(stream); err != nil || !bytes.Equal(got, records(t, "ab")) {
			t.Errorf("got %q: %v", got, err)
		}
	})
}

func TestWALThatLostItsOldestFilesIsRepairedWithoutANewHeightMarker(t *testing.T) {
	head := writeFiles(t, 3, "a|b!c")
	must(t, EnsureEndHeight(head, 7))
	if got := read(t, head); !bytes.Equal(got, records(t, "bc")) {
		t.Errorf("the head is %q", got)
	}
}

func TestDiscardingMessagesDoesNotHideThatTheWALsStartIsMissing(t *testing.T) {
	head := write(t, partRecord(t, partsOf(1), 0))
	n, err := DiscardUnneeded(head, 7, LastVote{})
	must(t, err)
	if trimmed, err := Trimmed(head); err != nil || n != 1 || !trimmed {
		t.Errorf("discarded %d messages, trimmed=%t: %v", n, trimmed, err)
	}
}
