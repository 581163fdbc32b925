package backupcheck

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
)

// The footer is the only part of a Pebble table file that has no checksum. It contains the checksum type, four
// varints padded with zeros, the format version and a magic number. Pebble validates all but the padding,
// and accepts later versions, under which it would misread the values.
const (
	footerBytes       = 1 + footerVarintBytes + 4 + 8
	footerVarintBytes = 40
	footerVarints     = 4
	maxTableVersion   = 2 // the newest that pebbledb writes
)

func checkFooter(table string) error {
	file, err := os.Open(table)
	if err != nil {
		return err
	}
	defer file.Close()
	stored, canonical := make([]byte, footerVarintBytes+4), make([]byte, footerVarintBytes)
	if _, err = file.Seek(1-footerBytes, io.SeekEnd); err == nil {
		_, err = io.ReadFull(file, stored)
	}
	if err != nil {
		return fmt.Errorf("read its footer: %w", err)
	}
	reader, written := bytes.NewReader(stored[:footerVarintBytes]), 0
	for range footerVarints {
		value, _ := binary.ReadUvarint(reader) // a malformed varint fails the comparison
		written += binary.PutUvarint(canonical[written:], value)
	}
	if !bytes.HasPrefix(stored, canonical) || binary.LittleEndian.Uint32(stored[footerVarintBytes:]) > maxTableVersion {
		return errors.New("its footer is corrupt")
	}
	return nil
}
