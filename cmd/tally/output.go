package main

import (
	"errors"
	"io"
	"os"

	"github.com/spf13/cobra"
)

// isStream reports whether an output name means standard output, a pipe or a character device. A command must write
// to a stream directly: reading it could block, and replacing it would remove the pipe or device.
func isStream(name string) bool {
	info, err := os.Stat(name)
	return name == "-" || isSameFile(name, os.Stdout) || err == nil && info.Mode()&(os.ModeNamedPipe|os.ModeCharDevice) != 0
}

// isSameFile reports whether name refers to an open file, as /dev/stdout does even if the output is redirected.
func isSameFile(name string, file *os.File) bool {
	named, err1 := os.Stat(name)
	open, err2 := file.Stat()
	return err1 == nil && err2 == nil && os.SameFile(named, open)
}

// writeStream writes to a name for which isStream is true.
func writeStream(c *cobra.Command, name string, content func(io.Writer) error) error {
	if name == "-" || isSameFile(name, os.Stdout) {
		return content(c.OutOrStdout())
	}
	file, err := os.OpenFile(name, os.O_WRONLY, 0)
	if err != nil {
		return exitError(exitConfig, err, "")
	}
	return errors.Join(content(file), file.Close())
}
