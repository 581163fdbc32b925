// Command tally runs a Tallystick node and is its command-line client.
//
// Most commands have the form `tally <noun> <verb>`; root.go lists them. With --json, a command
// writes one JSON document to standard output (one per line for a stream), and writes errors to
// standard error as {"error":{code,name,message,hint}}. Otherwise an error has the form
// "tally: problem; remedy". The exit codes are in exit.go.
package main

import (
	"context"
	"os"
	"os/signal"
	"syscall"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	// The first signal cancels ctx for a graceful shutdown. Restoring the default
	// handlers then lets a second signal kill the process.
	context.AfterFunc(ctx, stop)
	os.Exit(execute(ctx, os.Args[1:], os.Stdout, os.Stderr))
}
