package comet

import (
	"fmt"
	"strings"
	"time"
)

// Fragments of CometBFT's messages, which it does not export as error values.
const (
	textAppAhead        = "is higher than core"
	textAppTooOld       = "too far below block store base"
	textNoResults       = "no last ABCI response has been persisted"
	textOldResults      = "but last stored abci responses was at height"
	textFutureBlock     = "too far in the future"
	textWALFailed       = "check your file system"
	textIngestWALFailed = "unable to write end height message to WAL"

	textWrongHeader    = "wrong Block.Header."
	textNotGenesisTime = "is not equal to genesis time"
)

// DamagedError means that CometBFT's stores are unreadable, or inconsistent with the ledger.
type DamagedError struct{ Err error }

func (e *DamagedError) Error() string { return e.Err.Error() }
func (e *DamagedError) Unwrap() error { return e.Err }

// classifyHandshakeError recognises a ledger that is ahead of the block store or of the stored results, or that needs
// blocks which have been pruned.
func classifyHandshakeError(err error) error {
	for _, text := range []string{textAppAhead, textAppTooOld, textNoResults, textOldResults} {
		if strings.Contains(err.Error(), text) {
			return &DamagedError{err}
		}
	}
	return err
}

// panicAdvice returns advice to append to a consensus panic's message, or "" if an operator cannot fix the cause.
func panicAdvice(reason string, tolerance time.Duration) string {
	if strings.Contains(reason, textFutureBlock) {
		return fmt.Sprintf("; if this machine's clock is more than %s behind the network's, correct it, preferably with NTP, and restart the node; "+
			"otherwise most validators' clocks are or were ahead: once they are corrected, retry until this node stays up", tolerance)
	}
	if strings.Contains(reason, textIngestWALFailed) {
		return "; " + textWALFailed + " and restart the node" // as CometBFT advises for other writes
	}
	return ""
}

// asError converts a recovered panic value to an error.
func asError(recovered any) error {
	if err, ok := recovered.(error); ok {
		return err
	}
	return fmt.Errorf("%v", recovered)
}
