// Package tomlfile reads the TOML files that operators write: settings, API keys and webhooks.
//
// It wraps github.com/pelletier/go-toml and accepts the encodings of package textfile. Errors
// give a line and usually a column. They never quote values, because an operator may pass a
// file of secrets by mistake. Parser panics (for example on "[[key.scopes]]") become errors, so
// that a typo cannot stop a node that reloads a file.
package tomlfile

import (
	"bytes"
	"errors"
	"fmt"
	"regexp"
	"strings"

	"github.com/pelletier/go-toml/v2"

	"github.com/tallystick/tallystick/internal/textfile"
)

// Read decodes text into a pointer to a struct or map. It ignores unknown keys.
func Read(text []byte, into any) error {
	text, err := textfile.Decode(text)
	if err != nil {
		return err
	}
	return decode(toml.NewDecoder(bytes.NewReader(text)), text, into, "")
}

// ReadStrictly is like Read, but rejects unknown keys and reports up to twenty of them. The want
// argument describes the allowed keys. The errors never quote an unknown name.
func ReadStrictly(text []byte, into any, want string) error {
	text, err := textfile.Decode(text)
	if err != nil {
		return err
	}
	return decode(toml.NewDecoder(bytes.NewReader(text)).DisallowUnknownFields(), text, into, want)
}

// decoder is a toml.Decoder or a test double.
type decoder interface {
	Decode(into any) error
}

const panicked = "invalid TOML"

func decode(d decoder, text []byte, into any, want string) (err error) {
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf(panicked+": %v; check for a table used in place of a list, or a list in place of a table", p)
		}
	}()
	return plain(d.Decode(into), text, want)
}

// plain rewrites a parser error with its position and without the file's content.
func plain(err error, text []byte, want string) error {
	if unknown, ok := errors.AsType[*toml.StrictMissingError](err); ok {
		const limit = 20
		var problems []error
		for i := range min(len(unknown.Errors), limit) {
			line, column := unknown.Errors[i].Position()
			problems = append(problems, fmt.Errorf("line %d, column %d: unknown field: want %s", line, column, want))
		}
		if more := len(unknown.Errors) - limit; more > 0 {
			problems = append(problems, fmt.Errorf("and %d more", more))
		}
		return errors.Join(problems...)
	}
	if syntax, ok := errors.AsType[*toml.DecodeError](err); ok {
		line, column := syntax.Position()
		message := strings.TrimPrefix(syntax.Error(), "toml: ")
		kind := wrongType.FindStringSubmatch(message)
		odd := ""
		if lines := bytes.SplitN(text, []byte("\n"), line+1); line > 0 && line <= len(lines) {
			odd = textfile.Typographic(lines[line-1], column-1)
		}
		switch {
		case odd != "":
			message = odd
		case kind != nil && kind[1] == "table":
			message = "expected a value, found a table" // its key may contain an unknown name
		case kind != nil && len(syntax.Key()) > 0: // the library would name Go fields and types
			message = fmt.Sprintf("%s: the value is of the wrong type, %s", strings.Join(syntax.Key(), "."), kind[1])
		case want != "" && duplicateKey.MatchString(message): // the library's message may quote an unknown name
			message = "this key or table is already defined above"
		default:
			message, _, _ = strings.Cut(message, ": strconv.") // the strconv error quotes the value
		}
		return fmt.Errorf("line %d, column %d: %s", line, column, message)
	}
	return err
}

var (
	wrongType    = regexp.MustCompile(`^cannot decode TOML (.+) into `)
	duplicateKey = regexp.MustCompile(`^(key|table) .* (already|should be) `)
)
