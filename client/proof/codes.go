package proof

import (
	"bytes"
	"compress/flate"
	"encoding/base32"
	"errors"
	"fmt"
	"io"
	"strings"
)

// A printed proof is a series of QR codes. Each contains a prefix such as
// TALLYSTICK:1/3: and one part of the file, compressed (RFC 1951) and encoded
// in base32 (RFC 4648, without padding). Upper-case letters and digits allow
// the more compact alphanumeric mode of QR codes.
const (
	codePrefix = "TALLYSTICK:"
	codeChars  = 2000 // base32 characters per code; few enough to print and to scan with a phone
	maxCodes   = 10_000
)

var codeAlphabet = base32.StdEncoding.WithPadding(base32.NoPadding)

// Codes encodes a proof file as the texts of its QR codes.
func Codes(file []byte) []string {
	var packed bytes.Buffer
	w, err := flate.NewWriter(&packed, flate.BestCompression)
	if err == nil {
		_, err = w.Write(file)
	}
	if err == nil {
		err = w.Close()
	}
	if err != nil {
		panic("proof: cannot compress in memory: " + err.Error())
	}
	text := codeAlphabet.EncodeToString(packed.Bytes())
	count := (len(text) + codeChars - 1) / codeChars
	codes := make([]string, count)
	for i := range codes {
		codes[i] = fmt.Sprintf("%s%d/%d:%s", codePrefix, i+1, count, text[i*codeChars:min(len(text), (i+1)*codeChars)])
	}
	return codes
}

// AreCodes reports whether text starts with the prefix of a proof's QR code.
func AreCodes(text []byte) bool { return bytes.HasPrefix(bytes.TrimSpace(text), []byte(codePrefix)) }

// FromCodes reassembles a proof file from the texts of its QR codes, which are
// separated by white space and may be in any order.
func FromCodes(text []byte) ([]byte, error) {
	var parts []string
	for _, code := range strings.Fields(string(text)) {
		var at, count int
		place, part, _ := strings.Cut(strings.TrimPrefix(code, codePrefix), ":")
		if _, err := fmt.Sscanf(place, "%d/%d", &at, &count); err != nil || !strings.HasPrefix(code, codePrefix) || at < 1 || at > count || count > maxCodes {
			return nil, fmt.Errorf("%.40q is not a receipt proof QR code", code)
		}
		if parts == nil {
			parts = make([]string, count)
		}
		if len(parts) != count || parts[at-1] != "" && parts[at-1] != part {
			return nil, fmt.Errorf("QR code %s belongs to another proof", place)
		}
		parts[at-1] = part
	}
	for i, part := range parts {
		if part == "" {
			return nil, fmt.Errorf("QR code %d of %d is missing", i+1, len(parts))
		}
	}
	packed, err := codeAlphabet.DecodeString(strings.Join(parts, ""))
	if err != nil {
		return nil, fmt.Errorf("QR codes: %w", err)
	}
	file, err := io.ReadAll(io.LimitReader(flate.NewReader(bytes.NewReader(packed)), MaxBytes+1))
	if err == nil && len(file) > MaxBytes {
		err = errors.New("the proof is too large")
	}
	if err != nil {
		return nil, fmt.Errorf("QR codes: %w", err)
	}
	return file, nil
}
