// Package webhook is an example of a webhook receiver that processes each notice once. Copy it into your program, and
// open a PostgreSQL or SQLite database with any database/sql driver.
package webhook

import (
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"database/sql"
	"encoding/hex"
	"encoding/json"
	"io"
	"log"
	"net/http"
	"strconv"
	"strings"
	"time"
)

// Schema creates the table of cursors. Webhooks advance independently, so each needs its own row.
const Schema = `CREATE TABLE IF NOT EXISTS webhook_cursors (
	network text   NOT NULL,
	webhook text   NOT NULL,
	height  bigint NOT NULL,
	idx     bigint NOT NULL,
	PRIMARY KEY (network, webhook)
)`

// advanceCursor changes no row if the notice is a repeat. It also locks the row against an overlapping retry.
const advanceCursor = `INSERT INTO webhook_cursors AS stored (network, webhook, height, idx) VALUES ($1, $2, $3, $4)
ON CONFLICT (network, webhook) DO UPDATE SET height = excluded.height, idx = excluded.idx
WHERE (stored.height, stored.idx) < (excluded.height, excluded.idx)`

const maxBodyBytes = 32 << 20

// Receiver is an http.Handler for any number of webhooks that share a secret.
type Receiver struct {
	DB     *sql.DB
	Secret []byte
	// Process stores a new notice's effects in tx. A receipt has all its events, and is delivered by every webhook that
	// it matches, so Process must book only the events of this webhook's account.
	Process func(ctx context.Context, tx *sql.Tx, webhook string, notice Notice) error
}

// Notice is an item of a delivery. Own has the events that belong to a block rather than to a transaction.
type Notice struct {
	Cursor              struct{ Height, Index int64 }
	Receipt, Own, Block json.RawMessage
}

func (r Receiver) ServeHTTP(w http.ResponseWriter, request *http.Request) {
	body, err := io.ReadAll(http.MaxBytesReader(w, request.Body, maxBodyBytes))
	if err != nil {
		http.Error(w, "the body is incomplete or too large", http.StatusBadRequest)
		return
	}
	if !r.isSigned(body, request.Header.Get("Tallystick-Signature")) {
		http.Error(w, "the signature is invalid or too old", http.StatusUnauthorized)
		return
	}
	if err := r.store(request.Context(), body); err != nil {
		log.Printf("webhook delivery: %v", err)
		http.Error(w, "the delivery was not stored", http.StatusInternalServerError)
	}
}

func (r Receiver) isSigned(body []byte, header string) bool {
	t, sum, _ := strings.Cut(strings.TrimPrefix(header, "t="), ",v1=")
	seconds, err := strconv.ParseInt(t, 10, 64)
	if err != nil || time.Since(time.Unix(seconds, 0)).Abs() > 5*time.Minute {
		return false
	}
	mac := hmac.New(sha256.New, r.Secret)
	mac.Write([]byte(t + "."))
	mac.Write(body)
	given, err := hex.DecodeString(sum)
	return err == nil && len(r.Secret) > 0 && hmac.Equal(given, mac.Sum(nil))
}

// store processes a delivery's new notices, and advances its webhook's cursor, in one transaction.
func (r Receiver) store(ctx context.Context, body []byte) error {
	var delivery struct {
		NetworkID, Webhook string
		Notices            []Notice
	}
	if err := json.Unmarshal(body, &delivery); err != nil {
		return err
	}
	tx, err := r.DB.BeginTx(ctx, nil)
	if err != nil {
		return err
	}
	defer tx.Rollback()
	for _, notice := range delivery.Notices {
		result, err := tx.ExecContext(ctx, advanceCursor, delivery.NetworkID, delivery.Webhook, notice.Cursor.Height, notice.Cursor.Index)
		if err != nil {
			return err
		}
		advanced, err := result.RowsAffected()
		if err == nil && advanced == 1 {
			err = r.Process(ctx, tx, delivery.Webhook, notice)
		}
		if err != nil {
			return err
		}
	}
	return tx.Commit()
}
