package main

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/tallystick/tallystick/client/nonces"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/ledgertest"
	"github.com/tallystick/tallystick/rpc/wire"
)

func TestARecordBelongsToOneRunningCommand(t *testing.T) {
	path := filepath.Join(t.TempDir(), "record.json")
	first, second := &recordWriter{path: path}, &recordWriter{path: path}
	record := &txFile{Format: recordFormat, NetworkID: "test", ChainID: 7077,
		Tx: ledger.Body{Sender: crypto.Address{1}, Op: &ledger.PauseAsset{Asset: crypto.Address{2}}}}
	network, _ := record.network()
	key := ledgertest.Key("payer")
	signer := key.Address()
	for record.Tx.Nonce = range 2 {
		signature := key.Sign(network.BodyHash(&record.Tx))
		record.Signatures = []wire.Signature{{Scheme: uint8(ledger.SchemeBodyHash), Signature: signature[:], Signer: &signer}}
		if err := first.write(record); err != nil {
			t.Fatal(err)
		}
		if f := asFailure(record.checkSettled(&cobra.Command{}, path)); f.code != exitPending {
			t.Errorf("attempt %d can be resolved while its command runs: %v", record.Tx.Nonce, f.err)
		}
	}
	if err := second.write(record); !errors.Is(err, fs.ErrExist) || second.discard() != nil {
		t.Errorf("a second command wrote the record: %v", err)
	}
	first.close()
	if err := record.checkSettled(&cobra.Command{}, path); err != nil {
		t.Errorf("after the command ended: %v", err)
	}
}

func TestNonceFileProblemsNeverBlockPayments(t *testing.T) {
	file, c := nonceFile(filepath.Join(t.TempDir(), "nonces.json")), &cobra.Command{}
	var warnings strings.Builder
	c.SetErr(&warnings)
	if err := file.update(func(r nonces.Reservations) {
		for range nonces.MaxDrafts {
			r.Reserve(0, 0, 0)
		}
	}); err != nil {
		t.Fatal(err)
	}
	if nonce, err := file.reserveDraft(c, 0, 0); err == nil {
		t.Errorf("a draft above the limit got nonce %d", nonce)
	}
	if nonce := newPaymentNonces(file, 0, 0).shown; nonce != nonces.MaxDrafts {
		t.Errorf("a payment after abandoned drafts got nonce %d", nonce)
	}
	if err := os.WriteFile(string(file), []byte("null"), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := file.reserveDraft(c, 7, 0); err != nil || !strings.Contains(warnings.String(), "corrupt") {
		t.Errorf("a draft with a corrupt file: %v, %q", err, &warnings)
	}
	if nonce := newPaymentNonces(file, 7, 0).shown; nonce != 7 {
		t.Errorf("a payment with a corrupt file got nonce %d", nonce)
	}
}

func TestAFailureIsUnknownIfAConcurrentCommandHasTheRecord(t *testing.T) {
	f := sendFlags{record: filepath.Join(t.TempDir(), "record.json")}
	err := f.send(&cobra.Command{}, nil, func(o *offer) ledger.Operation {
		o.fail(os.WriteFile(f.record, nil, 0o600))
		o.fail(fails(exitRefused, errors.New("the other command has spent the balance"), ""))
		return nil
	})
	if asFailure(err).code != exitPending {
		t.Error(err)
	}
}
