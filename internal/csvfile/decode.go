package csvfile

import (
	"bytes"
	"errors"
	"fmt"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"

	"github.com/tallystick/tallystick/internal/textfile"
)

const howToExport = `open the sheet and choose File > Save As > "CSV UTF-8" in Excel, File > Save As > "Text CSV" in ` +
	`LibreOffice, or File > Export To > CSV in Numbers`

// otherFormats maps the first bytes of files that are mistaken for CSV to an explanation.
var otherFormats = []struct{ prefix, message string }{
	{"PK\x03\x04", "this is a workbook (.xlsx, .ods or .numbers) or a ZIP archive, not CSV: " + howToExport},
	{"\xd0\xcf\x11\xe0", "this is an Excel workbook (.xls, or protected by a password), not CSV: " + howToExport},
	{"%PDF-", "this is a PDF document, not CSV: export the table as CSV from the program that produced it"},
	{`{\rtf`, "this is a rich text document, not CSV: save it as plain text"},
	{"\x1f\x8b", "this file is compressed with gzip: decompress it first"},
}

// decode returns data as UTF-8 with \n line endings. named is the encoding that the user has named, or nil.
func decode(data []byte, named encoding.Encoding) (text string, err error) {
	for _, format := range otherFormats {
		if bytes.HasPrefix(data, []byte(format.prefix)) {
			return "", errors.New(format.message)
		}
	}
	if len(data) > MaxFileBytes {
		return "", fmt.Errorf("the file is larger than %d MiB, the limit for CSV: split it", MaxFileBytes>>20)
	}
	if named != nil {
		if data, err = convert(data, named); err != nil {
			return "", err
		}
	}
	decoded, err := textfile.Decode(data)
	switch {
	case err != nil:
		return "", err
	case bytes.HasPrefix(bytes.TrimSpace(decoded), []byte("<")):
		return "", errors.New("this is XML or HTML, not CSV: if it is a workbook, " + howToExport)
	}
	return withLineFeeds(bytes.TrimSuffix(decoded, []byte("\x1a"))), nil // DOS programs end a file with Ctrl-Z.
}

// ErrOtherEncoding reports that a file has text in UTF-8, which the named encoding would garble.
var ErrOtherEncoding = errors.New("the file does not seem to be in the named encoding")

// convert converts data to UTF-8. A byte-order mark takes precedence over the named encoding.
func convert(data []byte, named encoding.Encoding) ([]byte, error) {
	converted, _, err := transform.Bytes(unicode.BOMOverride(named.NewDecoder()), data)
	if err != nil || bytes.HasSuffix(data, converted) {
		return converted, err
	}
	if line := firstUTF8Line(data); line > 0 {
		return nil, fmt.Errorf("%w, because line %d is UTF-8", ErrOtherEncoding, line)
	}
	return converted, nil
}

// firstUTF8Line returns the first line with UTF-8 beyond ASCII, or 0. A line in another encoding can be valid UTF-8 by
// chance, as SPÓŁKA is in Windows-1250. Unless the whole file is valid, only common Latin characters therefore count.
func firstUTF8Line(data []byte) int {
	const lastLatin = 'ſ' // the end of Latin Extended-A
	whole, number := utf8.Valid(data), 0
	counts := func(r rune) bool { return r >= utf8.RuneSelf && (whole || r <= lastLatin) }
	for line := range bytes.Lines(data) {
		if number++; utf8.Valid(line) && bytes.ContainsFunc(line, counts) {
			return number
		}
	}
	return 0
}

// withLineFeeds replaces CRLF and CR with LF, and copies data only once.
func withLineFeeds(data []byte) string {
	var text strings.Builder
	text.Grow(len(data))
	for {
		line, rest, found := bytes.Cut(data, []byte("\r"))
		if text.Write(line); !found {
			return text.String()
		}
		text.WriteByte('\n')
		data = bytes.TrimPrefix(rest, []byte("\n"))
	}
}
