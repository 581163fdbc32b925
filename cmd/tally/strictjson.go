package main

import (
	"errors"
	"fmt"
	"strings"

	"github.com/tallystick/tallystick/config/jsonfile"
	"github.com/tallystick/tallystick/ledger"
)

// strictly decodes a transaction file or body.
func strictly(data []byte, v any) error {
	schema := jsonfile.SchemaOf(v)
	if i := schema.Index("signatures"); i >= 0 { // a signature pasted from a wallet defaults to scheme 0
		signature := schema[i].Fields
		signature[signature.Index("scheme")].Optional = true
	}
	return jsonfile.UnmarshalStrict(data, schema, v)
}

// parseOperation decodes a file that holds part of an operation, as strictly as a whole body.
// template is the operation's field, on one line, with %s for the file; path is the file's
// position in it.
func parseOperation(template, path string, data []byte) (ledger.Operation, error) {
	if err := jsonfile.CheckSyntax(data); err != nil {
		return nil, err
	}
	var body ledger.Body
	err := body.UnmarshalJSON(fmt.Appendf(nil, `{"sender":%q,"nonce":0,`+template+`}`, body.Sender, data))
	if e, ok := errors.AsType[*jsonfile.Error](err); ok {
		e.Path = strings.TrimPrefix(strings.TrimPrefix(e.Path, path), ".")
	}
	return body.Op, err
}
