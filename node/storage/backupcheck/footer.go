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
// varints padded with zeros, the format version and a magic number. Package pebbledb validates all but the padding.
const (
	footerBytes       = 1 + footerVarintBytes + 4 + 8
	footerVarintBytes = 40
	footerVarints     = 4
)

func checkFooter(table string) error {
	file, err := os.Open(table)
	if err != nil {
		return err
	}
	defer file.Close()
	stored, canonical := make([]byte, footerVarintBytes), make([]byte, footerVarintBytes)
	if _, err = file.Seek(1-footerBytes, io.SeekEnd); err == nil {
		_, err = io.ReadFull(file, stored)
	}
	if err != nil {
		return fmt.Errorf("read its footer: %w", err)
	}
	reader, written := bytes.NewReader(stored), 0
	for range footerVarints {
		value, _ := binary.ReadUvarint(reader) // a malformed varint fails the comparison
		written += binary.PutUvarint(canonical[written:], value)
	}
	if !bytes.Equal(stored, canonical) {
		return errors.New("its footer is corrupt")
	}
	return nil
}
