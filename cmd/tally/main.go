// Command tally runs a Tallystick node and is its command-line client.
//
// Most commands have the form `tally <noun> <verb>`; root.go lists them. With --json, a command
// writes one JSON document to standard output (one per line for a stream), and writes errors to
// standard error as {"error":{code,name,message,hint}}. Otherwise an error has the form
// "tally: problem; remedy". The exit codes are in exit.go.
package main

import (
	"os"

	"github.com/tallystick/tallystick/cmd/internal/program"
)

// version is set in release builds by -ldflags '-X main.version=v1.2.3'.
var version string

var build = program.ReadBuild(version)

func main() { os.Exit(execute(program.Context(), os.Args[1:], os.Stdout, os.Stderr)) }
