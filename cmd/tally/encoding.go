package main

import (
	"errors"
	"strings"

	"github.com/spf13/cobra"

	"github.com/tallystick/tallystick/internal/csvfile"
	"github.com/tallystick/tallystick/internal/textfile"
	"github.com/tallystick/tallystick/wallet/payfile"
)

const nameInvalidEncoding = "invalidEncoding"

// convertHint is the remedy for a table that has no --encoding.
const convertHint = "convert it once from the encoding in which it was saved, as in `iconv -f WINDOWS-1252 -t UTF-8 old.csv > new.csv`"

func addEncodingFlag(c *cobra.Command, e *payfile.Encoding) {
	c.Flags().Var(e, "encoding", "`NAME` of the CSV file's encoding, such as windows-1252; not needed for UTF-8, or UTF-16 with a byte-order mark")
}

// inputFailure reports an input file that cannot be read. The hint is added only if its encoding is the cause. It
// returns nil if err is nil.
func inputFailure(err error, encodingHint string) error {
	if errors.Is(err, textfile.ErrEncoding) || errors.Is(err, csvfile.ErrOtherEncoding) {
		return &failure{code: exitConfig, name: nameInvalidEncoding, err: err, hint: encodingHint}
	}
	return exitError(exitConfig, err, "")
}

// payFileFailure is like inputFailure, for a payment file.
func payFileFailure(err error) error {
	if errors.Is(err, csvfile.ErrOtherEncoding) {
		return inputFailure(err, "omit --encoding if the whole file is UTF-8, and otherwise export it again in one encoding")
	}
	if !errors.Is(err, textfile.ErrEncoding) {
		return inputFailure(err, "")
	}
	// The error's own remedy, saving the file again, is unsafe for payments.
	message := strings.Replace(err.Error(), textfile.ErrEncoding.Error(), "the text is not valid UTF-8", 1)
	return &failure{code: exitConfig, name: nameInvalidEncoding, err: errors.New(message),
		hint: "pass --encoding with the encoding in which the file was exported, such as windows-1252, windows-1250 or macintosh; " +
			"do not convert it in a spreadsheet, which can change references"}
}
