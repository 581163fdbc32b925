package main

import (
	"errors"
	"fmt"
	"strings"

	"github.com/tallystick/tallystick/internal/jsonfile"
	"github.com/tallystick/tallystick/ledger"
)

// parseOperation decodes a file that holds part of an operation, with the same strict checks as for a transaction
// body. template is the operation as a one-line JSON member, such as `"settle":%s`, where %s stands for the
// file's content. path is the JSON path of that content, and is removed from the paths in errors.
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
