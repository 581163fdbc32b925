package native

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"

	"github.com/tallystick/tallystick/internal/jsonfile"
	"github.com/tallystick/tallystick/ledger"
)

// A malformed item takes precedence over the length of its list, so the items that are cut are still decoded, one at a
// time. TestOversizedListErrorDoesNotHideAMalformedField compares these checks with the ledger's.

var keySchema, actionSchema = jsonfile.SchemaOf(ledger.Key{}), schemaOfActions()

func schemaOfActions() (actions jsonfile.Schema) {
	for _, kind := range ledger.ActionKinds() {
		fields := jsonfile.Schema{}
		for _, f := range jsonfile.SchemaOf(ledger.NewAction(kind)) {
			fields = append(fields, jsonfile.Field{Name: f.Name, Optional: f.Optional && !f.Nullable}) // lists are required
		}
		actions = actions.OptionalObject(kind.String(), fields)
	}
	return actions
}

// checkCut returns the decoding error of an item that was cut from the named list. Other lists are cut only after an
// error: an item that is too short, or a repeated role.
func (s *shortener) checkCut(list string, item []byte, depth int) error {
	if list != "keys" && list != "nodeIds" && list != "actions" {
		return nil
	}
	if s.items == nil {
		s.items = new(itemDecoder)
	}
	inner := shortener{raw: item, items: s.items}
	malformed := inner.visit(noKey, item, depth)
	switch item = inner.text(); list {
	case "keys":
		return cmp.Or(jsonfile.Check(item, keySchema), s.items.decode(item, new(ledger.Key)), malformed)
	case "nodeIds":
		return cmp.Or(jsonfile.Check(item, nil), s.items.decode(item, new(ledger.NodeID)), malformed)
	}
	return cmp.Or(s.items.checkAction(item), malformed)
}

// itemDecoder reuses a json.Decoder, whose state is many times larger than a short item.
type itemDecoder struct {
	input   bytes.Reader
	decoder *json.Decoder
}

func (d *itemDecoder) decode(item []byte, into any) error {
	if d.decoder == nil {
		d.decoder = json.NewDecoder(&d.input)
	}
	if d.input.Reset(item); d.decoder.Decode(into) == nil {
		return nil
	}
	return jsonfile.Unmarshal(item, into) // locates the error
}

func (d *itemDecoder) checkAction(item []byte) error {
	if err := jsonfile.Check(item, actionSchema); err != nil {
		return err
	}
	count := 0
	if item[0] == '{' {
		for key, fields := range jsonfile.Members(item) {
			kind, _ := ledger.ParseActionKind(string(jsonfile.Unquote(key))) // the schema has no other names
			if err := d.decode(fields, ledger.NewAction(kind)); err != nil {
				return jsonfile.At(nil, kind.String(), err)
			}
			count++
		}
	}
	if count != 1 {
		return errors.New("an action must be an object with exactly one field, the action's name")
	}
	return nil
}
