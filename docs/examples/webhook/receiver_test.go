package webhook

import (
	"bytes"
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	_ "modernc.org/sqlite"

	sender "github.com/tallystick/tallystick/node/api/webhook"
	"github.com/tallystick/tallystick/node/api/webhook/webhooktest"
	"github.com/tallystick/tallystick/rpc/wire"
)

func TestReceiverProcessesEachNoticeOfEachWebhookOnce(t *testing.T) {
	db, err := sql.Open("sqlite", filepath.Join(t.TempDir(), "books.db"))
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	if _, err := db.ExecContext(t.Context(), Schema); err != nil {
		t.Fatal(err)
	}
	const secret, failing = "a secret of some length", 99
	var processed []int64
	r := Receiver{DB: db, Secret: []byte(secret), Process: func(_ context.Context, _ *sql.Tx, _ string, n Notice) error {
		if n.Cursor.Height == failing {
			return errors.New("the books are closed")
		}
		processed = append(processed, n.Cursor.Height)
		return nil
	}}
	for _, step := range []struct {
		name, network, webhook, secret string
		heights                        []uint64
		status                         int
		want                           []int64
	}{
		{"a first delivery", "main", "rent", secret, []uint64{20}, http.StatusOK, []int64{20}},
		{"a webhook that was delayed", "main", "sales", secret, []uint64{10}, http.StatusOK, []int64{10}},
		{"a repeat with a later notice", "main", "sales", secret, []uint64{10, 11}, http.StatusOK, []int64{11}},
		{"a repeat from an old backup", "main", "sales", secret, []uint64{10}, http.StatusOK, nil},
		{"a successor network", "next", "sales", secret, []uint64{1}, http.StatusOK, []int64{1}},
		{"a forgery", "main", "sales", "another secret", []uint64{50}, http.StatusUnauthorized, nil},
		{"a failure", "main", "sales", secret, []uint64{12, failing}, http.StatusInternalServerError, []int64{12}},
		{"the retry of what was rolled back", "main", "sales", secret, []uint64{12}, http.StatusOK, []int64{12}},
	} {
		d := webhooktest.Delivery{NetworkID: step.network, Webhook: step.webhook}
		for _, height := range step.heights {
			d.Notices = append(d.Notices, wire.Notice{Cursor: wire.Cursor{Height: height}})
		}
		body, err := json.Marshal(d)
		if err != nil {
			t.Fatal(err)
		}
		request, response := httptest.NewRequest(http.MethodPost, "/", bytes.NewReader(body)), httptest.NewRecorder()
		request.Header.Set(sender.HeaderSignature, sender.Sign([]byte(step.secret), body, time.Now()))
		processed = nil
		r.ServeHTTP(response, request)
		if response.Code != step.status || !slices.Equal(processed, step.want) {
			t.Errorf("%s: status %d, and processed %v; want %d and %v", step.name, response.Code, processed, step.status, step.want)
		}
	}
}

func TestWebhookGuideShowsTheTestedStatement(t *testing.T) {
	page, err := os.ReadFile("../../payments/webhooks.md")
	if err != nil {
		t.Fatal(err)
	}
	if !strings.Contains(string(page), advanceCursor) {
		t.Errorf("the guide does not show:\n%s", advanceCursor)
	}
}
