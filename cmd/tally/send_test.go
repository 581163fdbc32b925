package main

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
	"github.com/tallystick/tallystick/wallet/txfile"
)

func TestPaymentOutcomeIsUnknownIfAConcurrentCommandUsesTheSameRecordFile(t *testing.T) {
	f := sendFlags{record: filepath.Join(t.TempDir(), "record.json")}
	err := f.send(&cobra.Command{}, nil, func(o *operationBuilder) ledger.Operation {
		o.fail(os.WriteFile(f.record, nil, 0o600))
		o.fail(exitError(exitRefused, errors.New("the other command has spent the balance"), ""))
		return nil
	})
	if asFailure(err).code != exitPending {
		t.Error(err)
	}
}

func TestOutcomeIsUnknownWhileThePaymentRecordFileIsLocked(t *testing.T) {
	record, w := sampleTx(t), &txfile.RecordWriter{Path: filepath.Join(t.TempDir(), "record.json")}
	record.IsRecord = true
	if err := w.Write(record); err != nil {
		t.Fatal(err)
	}
	if _, err := readFinal(&cobra.Command{}, w.Path); err == nil ||
		asFailure(err).code != exitPending || asFailure(err).payment.Outcome != wire.OutcomeUnknown {
		t.Errorf("while its command runs: %v", err)
	}
	w.Close()
	if _, err := readFinal(&cobra.Command{}, w.Path); err != nil {
		t.Errorf("after its command ended: %v", err)
	}
}

func TestDraftIsWrittenWithAWarningIfTheNonceFileIsCorrupt(t *testing.T) {
	t.Setenv("HOME", t.TempDir())
	tx, c := sampleTx(t), &cobra.Command{}
	var output strings.Builder
	c.SetOut(&output)
	c.SetErr(&output)
	path := string(nonceFile(tx.Network, tx.Body.Sender))
	if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, []byte("null"), 0o600)); err != nil {
		t.Fatal(err)
	}
	if err := (draft{name: "-", network: tx.Network, body: &tx.Body}).write(t.Context(), c); err != nil || !strings.Contains(output.String(), "corrupt") {
		t.Errorf("%v: %s", err, &output)
	}
}
