// Package payfile reads and validates a file of payments, in CSV or ISO 20022 pain.001.
//
// The format is detected from the content. Every payment in the file becomes a row or a problem. Amounts are never
// rounded, and payees are never guessed. A row has no names or IBANs, and only a digest of its
// invoice text. The package does not check accounts, balances or earlier payments.
//
// A CSV header has a meaning only if it is in the table in headers.go, or the user maps it. Some columns are read into
// payments. The others are checked by the rules in check*.go, which can only reject a row, doubt it or warn.
// docs/reference/payment-files.md describes both formats.
package payfile

import (
	"bufio"
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"time"

	"github.com/tallystick/tallystick/client/addressbook"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/internal/csvfile"
	"github.com/tallystick/tallystick/internal/currency"
	"github.com/tallystick/tallystick/ledger"
)

const (
	// MaxRows is the largest number of payments in a file.
	MaxRows = csvfile.MaxRows
	// MaxFileBytes is the largest size of a pain.001 file. CSV files are limited to csvfile.MaxFileBytes.
	MaxFileBytes = 256 << 20
)

// ErrUnknownAsset is wrapped by the error that Options.Asset returns if the network has no such asset.
var ErrUnknownAsset = errors.New("unknown asset")

// Asset describes an asset on the network.
type Asset struct {
	Address  crypto.Address
	Symbol   string
	Decimals uint8
	// Reserve and ReserveSymbol identify the reserve asset of a deposit asset. They are zero for any other asset.
	Reserve       crypto.Address
	ReserveSymbol string
}

// Money returns the reserve asset of a deposit asset, and any other asset itself. Assets with the same result are the same
// money to a payee.
func (a Asset) Money() crypto.Address { return cmp.Or(a.Reserve, a.Address) }

// Denotes reports whether an upper-case text is the asset's currency. Any text other than a currency code must be the symbol
// of the asset or of its reserve asset.
func (a Asset) Denotes(text string) bool {
	if currency.IsCode(text) {
		return slices.Contains(a.currencies(), text)
	}
	return text != "" && (text == a.Symbol || text == a.ReserveSymbol)
}

func (a Asset) currencies() []string { return currency.Codes(a.Symbol, a.ReserveSymbol) }

// Options contains everything that Read needs in addition to the file.
type Options struct {
	Book    *addressbook.Book // --address-book; may be nil
	Payer   crypto.Address    // the paying account
	Spender crypto.Address    // the sender of payments under an allowance, or zero
	Assets  []string          // --asset: at most one symbol or address for each currency
	// Asset resolves a symbol or an address, and is called once for each. An error that wraps ErrUnknownAsset is a
	// problem of the row. Any other error aborts the read.
	Asset func(name string) (Asset, error)
	// IsSymbol reports whether the network has an asset with an upper-case symbol. Unlike Asset, it must not send the text to
	// a node, because the text can be a person's name. It may therefore not know the answer on a network with many assets.
	IsSymbol func(text string) (is, known bool)
	// DecimalMark is --decimal-mark: "point", "comma", or "" to infer it. It applies only to CSV.
	DecimalMark string
	// Encoding is --encoding. It applies only to CSV, because XML declares its encoding.
	Encoding Encoding
	// Columns is --column. It applies only to CSV.
	Columns csvfile.Mapping
	// Require is --require. A pain.001 file has no columns, so it meets no requirement.
	Require csvfile.Requirements
	// Strict is --strict. It rejects a CSV column that is not known, required or explicitly ignored, and an
	// execution date that can mean today or a later date.
	Strict bool
	// Today is the current time, in the time zone of the file's dates. Later execution dates and times are rejected.
	Today time.Time
	// RowLimit is the number of payments, valid or not, after which reading stops with csvfile.ErrTooManyRows. It defaults to MaxRows.
	RowLimit int
}

// Row is a valid payment.
type Row struct {
	// Line is the line on which the payment starts. If payments share a line of XML, it is their position instead.
	Line      int
	To        crypto.Address
	Asset     Asset
	Amount    ledger.Amount
	Reference string
	// Invoice is the digest of the text that describes the payment, or empty. It is never sent to the ledger.
	Invoice string
	// NamesDeposit reports that the row names its deposit asset, and not only a currency.
	NamesDeposit bool
}

// digest returns a short hash of a text that ignores its spelling. It is empty if the text has no letters or digits.
func digest(text string) string {
	if text = csvfile.Fold(text); text == "" {
		return ""
	}
	sum := sha256.Sum256([]byte(text))
	return hex.EncodeToString(sum[:8])
}

// File is the result of reading a file. Nothing may be paid if it has problems.
type File struct {
	Rows     []Row             // the valid payments, in the order of the file
	Problems []csvfile.Problem // sorted by line; a row can have several
	// Doubts are sorted by line too. Each says why a row in Rows may not be due, and prevents paying it. A doubt about another
	// line concerns every row.
	Doubts  []csvfile.Problem
	Notes   []string // sentences that the user should read before confirming
	Message string   // the digest of a pain.001 file's message ID, or empty

	// ByCurrency lists the assets that rows have only because the symbol is their currency, and Options.Assets has no asset
	// in that currency.
	ByCurrency []Asset

	aboveHeader []csvfile.Problem // the lines above the header that may be payments, which are not in Rows
	ambiguous   []csvfile.Problem // the codes in the currency column that can mean two assets
}

// Read reads the payments in the file at path. It returns an error if the options are invalid, an asset lookup
// fails, or the file cannot be read as a whole. Otherwise the result has at least one row or problem.
func Read(path string, o Options) (*File, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	info, err := file.Stat()
	switch {
	case err != nil:
		return nil, err
	case info.IsDir():
		return nil, fmt.Errorf("%s is a directory: name a CSV or pain.001 file", path)
	case info.Size() > MaxFileBytes:
		return nil, fmt.Errorf("%s: %w", path, errTooLarge)
	}
	r, err := newReader(o)
	if err != nil {
		return nil, err
	}
	r.size = info.Size()
	f, err := r.read(file)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return f, nil
}

// ReadFrom is like Read, for a file of the given size that is already open.
func ReadFrom(source io.Reader, size int64, o Options) (*File, error) {
	r, err := newReader(o)
	if err != nil {
		return nil, err
	}
	r.size = size
	return r.read(source)
}

var errTooLarge = fmt.Errorf("the file is larger than the limit of %d MiB for pain.001 or %d MiB for CSV: split it",
	MaxFileBytes>>20, csvfile.MaxFileBytes>>20)

// A reader collects the rows, problems and notes of one file.
type reader struct {
	Options
	size   int64 // the size of the file in bytes, or 0 if it is unknown
	file   File
	assets *assets
	dates  map[string]dateReading // the cached results of readDate
}

func newReader(o Options) (*reader, error) {
	if _, known := decimalMarks[o.DecimalMark]; !known && o.DecimalMark != "" {
		return nil, fmt.Errorf("--decimal-mark is %q, but must be point or comma", o.DecimalMark)
	}
	o.RowLimit = cmp.Or(o.RowLimit, MaxRows)
	a := &assets{find: o.Asset, cache: map[string]Asset{}, units: map[Asset]string{}}
	if err := a.selectAssets(o.Assets); err != nil {
		return nil, err
	}
	return &reader{Options: o, assets: a, dates: map[string]dateReading{}}, nil
}

func (r *reader) read(source io.Reader) (*File, error) {
	// The size is limited here too, because the size of a pipe is not known in advance.
	limited := &io.LimitedReader{R: source, N: MaxFileBytes + 1}
	input, read := bufio.NewReader(limited), r.readCSV
	if isXML(input) {
		if !r.Require.Empty() {
			return nil, errors.New("--require names a column of a CSV file, but this file is XML")
		}
		read = r.readPain001
	}
	switch err := read(input); {
	case limited.N == 0:
		return nil, errTooLarge
	case err != nil:
		return nil, err
	}
	if len(r.file.Rows) == 0 && len(r.file.Problems) == 0 {
		r.reject(0, errors.New("the file contains no payments"))
	}
	r.reject(0, r.assets.checkSelectedUsed())
	r.file.ByCurrency = r.assets.byCurrency
	r.file.Notes = append(r.file.Notes, r.assets.notes...)
	if i := slices.IndexFunc(r.file.Rows, func(row Row) bool { return row.To == r.Payer }); i >= 0 {
		r.note("The payee on line %d is the paying account.", r.file.Rows[i].Line)
	}
	csvfile.SortProblems(r.file.Problems)
	csvfile.SortProblems(r.file.Doubts)
	return &r.file, nil
}

// reject records a problem for each error that is not nil, and reports whether there was one.
func (r *reader) reject(line int, errs ...error) (rejected bool) {
	for _, err := range errs {
		if err != nil {
			r.file.Problems = append(r.file.Problems, csvfile.Problem{Line: line, Cause: err.Error()})
			rejected = true
		}
	}
	return rejected
}

func (r *reader) note(format string, args ...any) {
	r.file.Notes = append(r.file.Notes, fmt.Sprintf(format, args...))
}
