package main

import (
	"github.com/spf13/cobra"

	"github.com/tallystick/tallystick/client/addressbook"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/internal/csvfile"
)

// bookFlag is the optional --address-book of the commands that pay or authorise an account.
type bookFlag struct {
	path    string
	columns csvfile.Mapping
	book    *addressbook.Book // nil until the load method is called
}

func addBookFlag(c *cobra.Command) *bookFlag {
	f := &bookFlag{}
	c.Flags().StringVar(&f.path, "address-book", "", "CSV `FILE` that maps names and IBANs to addresses")
	addColumnFlag(c, &f.columns, "book-column", "the address book")
	return f
}

func addColumnFlag(c *cobra.Command, m *csvfile.Mapping, name, file string) {
	m.Flag = "--" + name
	c.Flags().Var(m, name, "read a column of "+file+" under another name, as `HEADER=NAME`, or ignore it, as HEADER=ignore; repeatable")
}

func (f *bookFlag) load() (err error) {
	if f.path != "" && f.book == nil {
		f.book, err = addressbook.LoadPayees(f.path, f.columns)
	}
	return inputFailure(err, convertHint)
}

// account resolves a flag's value, which is an address, or a name or IBAN in the address book.
func (f *bookFlag) account(flag, text string) (address crypto.Address, err error) {
	if err := f.load(); err != nil {
		return address, err
	}
	address, err = f.book.Resolve(text)
	return address, exitError(exitUsage, prefixError(flag, err), "")
}
