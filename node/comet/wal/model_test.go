package wal

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	cmtcons "github.com/cometbft/cometbft/proto/tendermint/consensus"
)

// This file compares the streaming readers with a model that holds the whole file in memory.

func modelScan(data []byte, visit func(m *cmtcons.WALMessage, nested bool), damaged func()) {
	after := len(data) // the number of bytes that follow the latest damaged record
	for len(data) > headerBytes {
		end, intact := firstRecord(data)
		if !intact {
			if len(data) <= after {
				after = len(data) - modelDamage(data)
			}
			damaged()
			data = data[1:]
			continue
		}
		if message := decode(data[:end]); message != nil {
			visit(message, len(data) > after)
		}
		data = data[end:]
	}
}

func withoutDamage(data []byte) []byte {
	kept := make([]byte, 0, len(data))
	for len(data) > 0 {
		end, intact := firstRecord(data)
		if intact {
			kept = append(kept, data[:end]...)
		} else {
			end = modelDamage(data)
		}
		data = data[end:]
	}
	return kept
}

func modelDamage(data []byte) int {
	if len(data) <= headerBytes {
		return len(data)
	}
	stated := 0
	if length := binary.BigEndian.Uint32(data[4:]); length <= maxPayloadBytes {
		stated = headerBytes + int(length)
	}
	for end := headerBytes; end < len(data); end++ {
		if _, intact := firstRecord(data[end:]); intact &&
			(end >= stated || crc32.Checksum(data[headerBytes:end], castagnoli) == binary.BigEndian.Uint32(data)) {
			return end
		}
	}
	return len(data)
}

// damagedFile generates a WAL file with random corruption. Each record's payload embeds bytes that look like another
// record.
func damagedFile(t *testing.T, r *rand.Rand, maxPadding int) (data []byte) {
	for i := range int64(20) {
		raw := stepRecord(t, i, strings.Repeat("x", r.IntN(maxPadding))+string(encode(t, 100+i))+"end")
		switch at := r.IntN(len(raw)); r.IntN(14) {
		case 0:
			raw[at] ^= 1 << r.IntN(8)
		case 1:
			raw[at%headerBytes] ^= 1 << r.IntN(8)
		case 2:
			raw = raw[:at]
		case 3:
			clear(raw[at:])
		case 4:
			clear(raw[:at])
		case 5:
			raw = make([]byte, 8*at)
		}
		data = append(data, raw...)
	}
	return data
}

func TestStreamingWALReadersMatchAnInMemoryModel(t *testing.T) {
	for seed := range uint64(100) {
		maxPadding := 100
		if seed%50 == 0 {
			maxPadding = maxPayloadBytes - 100 // makes the file larger than the read buffer
		}
		data := damagedFile(t, rand.New(rand.NewPCG(seed, 0)), maxPadding)
		head := write(t, data)
		events := [2]string{}
		damage := [2]int{}
		visit := func(i int) func(*cmtcons.WALMessage, bool) {
			return func(m *cmtcons.WALMessage, nested bool) {
				events[i] += fmt.Sprintln(m.GetEventDataRoundState().GetHeight(), m.GetEndHeight().GetHeight(), nested, damage[i])
			}
		}
		must(t, Scan(head, visit(0), func() { damage[0]++ }))
		modelScan(data, visit(1), func() { damage[1]++ })
		if events[0] != events[1] || damage[0] != damage[1] {
			t.Errorf("seed %d: Scan and the model differ: %q, %v", seed, events, damage)
		}
		if want := withoutDamage(data); !bytes.Equal(repaired(t, data), want) || !bytes.Equal(replayed(t, head, 0), want) {
			t.Errorf("seed %d: repair or Replay differs from the model", seed)
		}
		head = write(t, slices.Concat(encode(t, 7), data))
		must(t, Remove(head, func(m *cmtcons.WALMessage) bool { return m.GetEndHeight().GetHeight() == 7 }))
		if !bytes.Equal(read(t, head), data) {
			t.Errorf("seed %d: Remove changed other bytes", seed)
		}
	}
}
