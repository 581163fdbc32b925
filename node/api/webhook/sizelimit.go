package webhook

import (
	"errors"
	"net"
	"net/http"
	"slices"
)

const (
	// growAfter is the number of accepted deliveries after which the size limit doubles.
	growAfter = 16
	// shrinkAfter is the number of consecutive failures after which any error halves the size
	// limit. Some servers answer an oversized body with 400 or 500, or reset the connection.
	shrinkAfter = 4
)

// sizeLimit adapts the size of deliveries to what a receiver accepts. It is not persisted.
type sizeLimit struct {
	bytes    int // total size of a delivery's notices, 1 to maxBytes
	accepted int // deliveries since bytes last changed
}

// shrink sets the limit to half the size of a failed delivery. It returns false if the
// delivery is a single notice, which cannot be split.
func (l *sizeLimit) shrink(failed *delivery) bool {
	if len(failed.notices) == 1 {
		return false
	}
	*l = sizeLimit{bytes: failed.bytes / 2}
	return true
}

// recordSuccess counts an accepted delivery, and periodically raises the limit.
func (l *sizeLimit) recordSuccess() {
	if l.accepted++; l.accepted == growAfter {
		*l = sizeLimit{bytes: min(2*l.bytes, maxBytes)}
	}
}

// statusError is a response other than 2xx.
type statusError struct {
	code int
	text string
}

func (e statusError) Error() string { return "HTTP status " + e.text }

func hasStatus(err error, codes ...int) bool {
	status, ok := errors.AsType[statusError](err)
	return ok && slices.Contains(codes, status.code)
}

// isTimeout reports whether an attempt timed out in this node, at a gateway or at the receiver.
func isTimeout(err error) bool {
	if e, ok := errors.AsType[net.Error](err); ok && e.Timeout() {
		return true
	}
	return hasStatus(err, http.StatusRequestTimeout, http.StatusGatewayTimeout)
}
