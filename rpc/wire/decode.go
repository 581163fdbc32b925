package wire

import (
	"bytes"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

// ErrUnknownEvent means that an event has a type that this release does not know.
var ErrUnknownEvent = errors.New("unknown event type")

// UnmarshalJSON reads the form that MarshalJSON writes. An unknown type or field is an
// error, because a partially decoded event would misrepresent what happened.
func (e *Event) UnmarshalJSON(data []byte) error {
	fields, err := eventFields(data)
	if err != nil {
		return err
	}
	name := fields["type"]
	blank, ok := eventOfType(name)
	if !ok {
		return fmt.Errorf("%w %q: a newer version may be needed", ErrUnknownEvent, name)
	}
	attributes := blank.Attributes()
	if len(fields) != len(attributes)+1 {
		return fmt.Errorf("event %s: %d fields, want %d", name, len(fields), len(attributes)+1)
	}
	for i := range attributes {
		key := attributes[i].Key
		text, present := fields[key]
		if !present {
			return fmt.Errorf("event %s: field %q is missing", name, key)
		}
		if attributes[i].Value, err = plainText(key, text); err != nil {
			return fmt.Errorf("event %s: field %q: %w", name, key, err)
		}
	}
	event, ok := ledger.ParseEvent(name, attributes)
	if !ok {
		return fmt.Errorf("event %s: a field has an invalid value", name)
	}
	e.Event = event
	return nil
}

// eventFields decodes a JSON object of strings and numbers, and returns each value as
// text.
func eventFields(data []byte) (map[string]string, error) {
	var raw map[string]json.RawMessage
	if err := json.Unmarshal(data, &raw); err != nil {
		return nil, fmt.Errorf("event: %w", err)
	}
	fields := make(map[string]string, len(raw))
	for key, value := range raw {
		if numbers[key] {
			value = bytes.TrimSpace(value)
			if len(value) == 0 || value[0] < '0' || value[0] > '9' {
				return nil, fmt.Errorf("event: field %q is not a number", key)
			}
			fields[key] = string(value)
			continue
		}
		var text *string
		if err := json.Unmarshal(value, &text); err != nil || text == nil {
			return nil, fmt.Errorf("event: field %q is not a string", key)
		}
		fields[key] = *text
	}
	return fields, nil
}

// eventOfType returns an empty event of the type with this name.
func eventOfType(name string) (ledger.Event, bool) {
	for _, t := range ledger.EventTypes() {
		if t.Name() == name {
			return ledger.Event{Type: t}, true
		}
	}
	return ledger.Event{}, false
}

// plainText converts a field's JSON text to the ledger's text form, in which addresses
// are lowercase instead of EIP-55.
func plainText(key, text string) (string, error) {
	if !addresses[key] {
		return text, nil
	}
	address, err := crypto.ParseAddress(text)
	if err != nil {
		return "", err
	}
	return "0x" + hex.EncodeToString(address[:]), nil
}
