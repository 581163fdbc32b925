package pebbledb

import (
	"errors"
	"fmt"
)

// Inspect opens a database as OpenReadOnly does, calls the `read` callback and closes the database. Another
// process may open the database meanwhile and remove its files. Inspect then returns an error, whereas pebble
// would normally end the process.
func Inspect(name, dir string, read func(*DB) error) (err error) {
	defer Recover(&err, "pebble cannot read its files")
	o := options(DefaultBufferBytes)
	o.ReadOnly = true
	o.Logger = panickingLogger{}
	db, err := open(name, dir, o)
	if err != nil {
		return err
	}
	return errors.Join(read(db), db.Close())
}

// panickingLogger turns pebble's fatal errors into panics.
type panickingLogger struct{ fatalLogger }

func (panickingLogger) Fatalf(format string, args ...any) { panic(fmt.Sprintf(format, args...)) }
