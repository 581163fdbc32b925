package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"

	"github.com/tallystick/tallystick/config/textfile"
)

// strictly reads one JSON value without unknown fields or anything after it.
func strictly(data []byte, v any) error {
	d := json.NewDecoder(bytes.NewReader(data))
	d.DisallowUnknownFields()
	if err := d.Decode(v); err != nil {
		return textfile.InJSON(data, err)
	}
	if _, err := d.Token(); !errors.Is(err, io.EOF) {
		return errors.New("there is something after the JSON value")
	}
	return nil
}
