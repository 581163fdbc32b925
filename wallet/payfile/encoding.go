package payfile

import (
	"errors"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/ianaindex"
	"golang.org/x/text/encoding/unicode"
)

// Encoding is the value of --encoding. The zero value means UTF-8, or UTF-16 with a byte-order mark.
type Encoding struct {
	name    string
	charset encoding.Encoding
}

// Set selects an encoding by its IANA name.
func (e *Encoding) Set(name string) error {
	charset, err := ianaindex.IANA.Encoding(name)
	if err != nil || charset == nil {
		return errors.New("must be the IANA name of an encoding, such as windows-1252, windows-1250, macintosh, ibm850 or utf-16le")
	}
	if charset == unicode.UTF8 {
		charset = nil // its decoder would replace invalid bytes instead of rejecting them
	}
	*e = Encoding{name, charset}
	return nil
}

// String returns the name that was set.
func (e *Encoding) String() string { return e.name }

// Type implements pflag.Value.
func (e *Encoding) Type() string { return "string" }
