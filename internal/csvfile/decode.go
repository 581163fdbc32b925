package csvfile

import (
	"bytes"
	"errors"
	"fmt"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding/charmap"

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

// decode returns data as UTF-8 with \n line endings. legacy reports that data was read as Windows-1252.
func decode(data []byte) (text string, legacy bool, err error) {
	for _, format := range otherFormats {
		if bytes.HasPrefix(data, []byte(format.prefix)) {
			return "", false, errors.New(format.message)
		}
	}
	if len(data) > MaxFileBytes {
		return "", false, fmt.Errorf("the file is larger than %d MiB, the limit for CSV: split it", MaxFileBytes>>20)
	}
	decoded, err := textfile.Decode(data)
	if err != nil && couldBeWindows1252(data) {
		decoded, err = charmap.Windows1252.NewDecoder().Bytes(data)
		legacy = true
	}
	switch {
	case err != nil:
		return "", false, err
	case bytes.IndexByte(decoded, 0) >= 0:
		return "", false, errors.New("the file contains zero bytes, so it is damaged or not text: export it again as CSV")
	case bytes.HasPrefix(bytes.TrimSpace(decoded), []byte("<")):
		return "", false, errors.New("this is XML or HTML, not CSV: if it is a workbook, " + howToExport)
	}
	return withLineFeeds(bytes.TrimSuffix(decoded, []byte("\x1a"))), legacy, nil // DOS programs end a file with Ctrl-Z.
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

// couldBeWindows1252 reports whether data shows no sign of UTF-16 or UTF-8. Reading a file that mixes encodings as
// Windows-1252 would garble its UTF-8 parts.
func couldBeWindows1252(data []byte) bool {
	for len(data) > 0 {
		r, size := utf8.DecodeRune(data)
		if r == 0 || size > 1 {
			return false
		}
		data = data[size:]
	}
	return true
}
