// Package webhooktest is the receiving side of a webhook, for tests. It shares no code with the sender.
package webhooktest

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/tallystick/tallystick/rpc/wire"
)

// Delivery is the JSON body of a webhook request.
type Delivery struct {
	// ID identifies the delivery by its cursor range. Deliveries with the same ID have the same notices.
	ID        string        `json:"deliveryId"`
	Webhook   string        `json:"webhook"` // the webhook's name
	NetworkID string        `json:"networkId"`
	ChainID   uint64        `json:"chainId"`
	Cursor    wire.Cursor   `json:"cursor"`  // all matching notices up to here have been sent
	Notices   []wire.Notice `json:"notices"` // at least one; ascending by cursor
}

// Verify is the receiver's check of a Tallystick-Signature header. The signature must match the secret
// and body, and its timestamp must be within tolerance of now.
func Verify(secret, body []byte, header string, now time.Time, tolerance time.Duration) error {
	first, second, ok := strings.Cut(header, ",")
	t, isTime := strings.CutPrefix(first, "t=")
	sum, isSum := strings.CutPrefix(second, "v1=")
	if !ok || !isTime || !isSum {
		return errors.New("the signature is not of the form t=…,v1=…")
	}
	mac := hmac.New(sha256.New, secret)
	mac.Write([]byte(t + "."))
	mac.Write(body)
	given, err := hex.DecodeString(sum)
	if err != nil || !hmac.Equal(given, mac.Sum(nil)) {
		return errors.New("the signature does not match the secret and body")
	}
	seconds, err := strconv.ParseInt(t, 10, 64)
	if err != nil {
		return errors.New("the signature's timestamp is not a number")
	}
	if age := now.Sub(time.Unix(seconds, 0)).Abs(); age > tolerance {
		return fmt.Errorf("the signature's timestamp is off by %s, more than the tolerance of %s", age.Round(time.Second), tolerance)
	}
	return nil
}
