package payfile

import (
	"bufio"
	"bytes"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/encoding/ianaindex"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"

	"github.com/tallystick/tallystick/internal/csvfile"
	"github.com/tallystick/tallystick/internal/textfile"
)

// These limits are far above the depth and text length that ISO 20022 allows.
const (
	maxDepth     = 32
	maxTextBytes = 16 << 10
	// maxTokenBytes limits a tag, text or comment, which the decoder holds in memory.
	maxTokenBytes = 1 << 20
)

// isXML reports whether the first visible character of input is <, in UTF-8 or UTF-16.
func isXML(input *bufio.Reader) bool {
	head, _ := input.Peek(512) // A read error recurs when the file is parsed.
	for _, b := range head {
		if strings.IndexByte("\xef\xbb\xbf\xff\xfe\x00 \t\r\n", b) < 0 {
			return b == '<'
		}
	}
	return false
}

// A document is an XML file that is read one element at a time, so that memory use does not depend on its size.
type document struct {
	decoder *xml.Decoder
	input   *io.LimitedReader // N is what the current token may still read
}

// newDocument reads input in the encoding of its byte-order mark, or else of its declaration, or else as UTF-8.
func newDocument(input *bufio.Reader) (document, error) {
	head, _ := input.Peek(2)
	if bytes.IndexByte(head, 0) >= 0 {
		return document{}, errors.New("the XML has zero bytes, so " + textfile.ZeroBytesCause)
	}
	marked := head[0] >= utf8.RuneSelf // isXML allows only a mark or ASCII here
	limited := &io.LimitedReader{R: transform.NewReader(input, unicode.BOMOverride(transform.Nop))}
	decoder := xml.NewDecoder(limited)
	decoder.CharsetReader = func(name string, rest io.Reader) (io.Reader, error) {
		if marked {
			return rest, nil
		}
		return declaredReader(name, rest)
	}
	return document{decoder, limited}, nil
}

// declaredReader converts the rest of a file without a byte-order mark from its declared encoding to UTF-8.
func declaredReader(name string, rest io.Reader) (io.Reader, error) {
	// A declaration that could be read as ASCII is not in UTF-16. The XML decoder rejects invalid UTF-8.
	if slices.Contains([]string{"utf8", "us-ascii", "utf-16"}, strings.ToLower(name)) {
		return rest, nil
	}
	declared, err := ianaindex.IANA.Encoding(name)
	if err != nil || declared == nil {
		return nil, errors.New("this encoding is not supported: export the file as UTF-8")
	}
	if declared == charmap.ISO8859_1 {
		declared = charmap.Windows1252 // it differs only in having characters such as € in place of control codes
	}
	return declared.NewDecoder().Reader(rest), nil
}

func (d document) line() int {
	line, _ := d.decoder.InputPos()
	return line
}

// token returns the next token, or io.EOF at the end of a well-formed file.
func (d document) token() (xml.Token, error) {
	d.input.N = maxTokenBytes
	token, err := d.decoder.Token()
	if d.input.N == 0 {
		return nil, fmt.Errorf("line %d: an element or comment is too long for pain.001", d.line())
	}
	if syntax, ok := errors.AsType[*xml.SyntaxError](err); ok {
		if strings.HasPrefix(syntax.Msg, "unexpected EOF") {
			return nil, fmt.Errorf("the XML is incomplete, and ends on line %d: export or copy the file again", syntax.Line)
		}
		return nil, fmt.Errorf("line %d is not well-formed XML (%.100q): export the file again", syntax.Line, syntax.Msg)
	}
	if _, ok := token.(xml.Directive); ok {
		return nil, fmt.Errorf("line %d has a document type declaration, which pain.001 does not allow: "+
			"if this is a web page or a workbook, export the table as CSV", d.line())
	}
	return token, err
}

// child returns the next child of the current element. ok is false at the end of the element or the file.
func (d document) child() (start xml.StartElement, ok bool, err error) {
	for {
		token, err := d.token()
		switch token := token.(type) {
		case xml.StartElement:
			return token, true, nil
		case xml.EndElement:
			return start, false, nil
		}
		if err == io.EOF {
			return start, false, nil
		} else if err != nil {
			return start, false, err
		}
	}
}

// fields maps the paths of elements and attributes, such as Amt/InstdAmt and Amt/InstdAmt@Ccy, to their text.
type fields struct {
	text     map[string]string
	repeated map[string]bool
}

// maxFields exceeds the number of different paths in one transaction or batch.
const maxFields = 2000

func newFields() fields { return fields{map[string]string{}, map[string]bool{}} }

func (f fields) has(path string) bool {
	_, ok := f.text[path]
	return ok
}

// checkSingle returns an error if one of the paths occurs more than once.
func (f fields) checkSingle(paths ...string) error {
	for _, path := range paths {
		if f.repeated[path] {
			return fmt.Errorf("%s occurs more than once", path)
		}
	}
	return nil
}

// collect reads the rest of the element that begins with start, and records its content under path.
func (d document) collect(f fields, path string, start xml.StartElement) error {
	if strings.Count(path, "/") > maxDepth || len(path) > maxTextBytes || len(f.text) > maxFields {
		return fmt.Errorf("line %d: the elements are too many or too deeply nested for pain.001", d.line())
	}
	for _, attribute := range start.Attr {
		if attribute.Name == (xml.Name{Local: "Ccy"}) {
			f.set(path+"@Ccy", attribute.Value)
		}
	}
	var text []byte
	for parent := false; ; {
		token, err := d.token()
		switch token := token.(type) {
		case xml.StartElement:
			parent, err = true, d.collect(f, path+"/"+token.Name.Local, token)
		case xml.CharData:
			if text = append(text, token...); parent && len(bytes.TrimSpace(text)) == 0 {
				text = text[:0]
			} else if len(text) > maxTextBytes {
				err = fmt.Errorf("line %d: the text of %.50q is too long for pain.001", d.line(), start.Name.Local)
			}
		case xml.EndElement:
			if f.set(path, string(text)); parent && f.text[path] != "" {
				return fmt.Errorf("line %d: %.50q contains both text and elements: export the file again", d.line(), start.Name.Local)
			}
			return nil
		}
		if err != nil {
			return err
		}
	}
}

func (f fields) set(path, text string) {
	if f.has(path) {
		f.repeated[path] = true
		if strings.HasPrefix(path, "RmtInf/") && len(f.text[path]) < maxTextBytes { // one payment can settle several invoices
			text = f.text[path] + text
		}
	}
	f.text[path] = csvfile.Trim(text)
}

// children reads the rest of the current element. It calls read for each child with the given name, and collects
// the other children. If the name is empty, it collects all children.
func (d document) children(f fields, name string, read func() error) error {
	for {
		start, ok, err := d.child()
		switch {
		case !ok:
			return err
		case start.Name.Local == name:
			err = read()
		default:
			err = d.collect(f, start.Name.Local, start)
		}
		if err != nil {
			return err
		}
	}
}
