// Package webhook posts ledger activity to the operator's HTTP endpoints. Deliveries are signed,
// ordered, and sent at least once.
//
// # Requests
//
// Each request is a POST with a JSON payload: a list of notices in the subscription format, each with
// its own cursor, and a cursor for the whole delivery. The Tallystick-Signature header is
//
//	t=<Unix seconds>,v1=<hex of HMAC-SHA256(secret, "<Unix seconds>.<body>")>
//
// which lets the receiver verify the sender and the time (see Sign). A 2xx response acknowledges the
// delivery. Anything else, including a redirect or a timeout, is a failure, and the notices are retried
// indefinitely with exponential backoff. No notice is ever skipped.
//
// # Delivery size
//
// After HTTP 413, a timeout, or several consecutive failures of any kind, the next attempt
// carries only the first half of the delivery, under a different ID. The size grows again
// as deliveries succeed. A notice is never split: if the receiver rejects a single notice,
// the webhook keeps retrying it and reports itself in StuckMetric.
//
// # At least once
//
// Each webhook's cursor is synced to a file after a delivery is acknowledged and before the next is sent. If
// the node crashes between the acknowledgement and the write, it resends those notices, possibly together
// with later ones. A receiver should therefore store the cursor of the last notice that it processed, in the
// same transaction as that notice's effects, and skip notices at or before that cursor. Webhooks advance
// independently, so a receiver needs one cursor for each network and webhook.
//
// The file also has the hash of the cursor's block. If a recovery replaces that block, the webhook stops,
// because it would skip the new blocks up to its cursor.
//
// A webhook without a cursor needs a configured start, which must not be beyond the next block. There is no
// default, because a webhook that was renamed or has lost its cursor looks like a new one.
//
// Each webhook is one goroutine that reads the feed at its receiver's pace. Only the current delivery is
// held in memory, and its size is limited. URLs come only from the operator's configuration, never from
// the node's clients.
package webhook
