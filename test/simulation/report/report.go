// Package report defines the result of a simulated network, which the simulator prints as JSON.
package report

import "fmt"

// Kind classifies a failure. test/README.md describes each kind.
type Kind string

// The kinds of failure.
const (
	DoubleSign Kind = "double-sign"
	Lock       Kind = "lock"
	NoMajority Kind = "no-majority"
	Fork       Kind = "fork"
	Refusal    Kind = "refusal"
	Pause      Kind = "pause"
	Lag        Kind = "lag"
	Relay      Kind = "relay"
	Halt       Kind = "halt"
	Livelock   Kind = "livelock"
	Crash      Kind = "crash"
)

// Kinds lists every kind of failure.
var Kinds = []Kind{DoubleSign, Lock, NoMajority, Fork, Refusal, Pause, Lag, Relay, Halt, Livelock, Crash}

// Failure is a violation of safety or liveness.
type Failure struct {
	Kind   Kind
	Reason string
}

// Failf returns a failure with a formatted reason.
func Failf(kind Kind, format string, args ...any) *Failure {
	return &Failure{kind, fmt.Sprintf(format, args...)}
}

func (f *Failure) String() string { return string(f.Kind) + ": " + f.Reason }

// RemoteEpisodes is the key in Report.Counts for the episodes in which the honest validators use remote signers.
const RemoteEpisodes = "episodes with remote signers"

// Report is the result of one network.
type Report struct {
	Episodes int            // including the episode that failed
	Counts   map[string]int // how often each kind of event occurred
	Failure  *Failure       // nil if every episode passed
	Trace    string         // the events that led to the failure
}
