package main

import (
	"bytes"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"

	"github.com/tallystick/tallystick/test/compat/homes"
)

// recordPayments writes a payment record, and the journals of a finished and an unfinished run of `tally pay`.
func (m *maker) recordPayments() {
	must(os.MkdirAll(m.output(homes.PayerKeys), 0o700))
	m.write("secret.txt", fmt.Sprintf("%x\n", m.keys[homes.Payer].Bytes()))
	m.tally("key", "import", "--light", "--keys", m.output(homes.PayerKeys), "secret.txt")
	node := "http://" + local(rpcPort)

	m.recording.Receipt = json.RawMessage(m.tally("transfer", "--record", m.output(homes.PaymentRecord), "--to", m.address("bob"),
		"--asset", "EUR", "--amount", "12.34", "--reference", "invoice 17", "--keys", m.output(homes.PayerKeys), "--rpc", node, "--yes", "--json"))
	var paid receipt
	must(json.Unmarshal(m.recording.Receipt, &paid))
	m.sent = append(m.sent, paid.Hash)

	m.recording.Finished = m.payFile(homes.FinishedFile, 0, []string{"SALARY-1", "SALARY-2"}, "--rpc", node)

	// The transactions do not expire, so the last row can still be paid when a test resumes the run.
	gateway := httptest.NewServer(dropping("BILL-3"))
	defer gateway.Close()
	m.recording.Unfinished = m.payFile(homes.UnfinishedFile, exitUnknown, []string{"BILL-1", "BILL-2", "BILL-3"},
		"--rpc", gateway.URL, "--valid-for", "0", "--timeout", "10s")
	if rows := m.recording.Unfinished; rows[0].Status != "paid" || rows[1].Status != "paid" || rows[2].Status != "unknown" {
		panic(fmt.Errorf("the unfinished run has the rows %v", rows))
	}
	m.pay("after the runs") // rows are committed in any order, but waitIdle needs to know the last transaction
}

// exitUnknown is the exit code of an unfinished run.
const exitUnknown = 8

// payFile writes and pays a file in which row n pays n euros to bob, and returns the reported rows.
func (m *maker) payFile(name string, exitCode int, references []string, flags ...string) []homes.Row {
	text := "to,amount,reference\n"
	for i, reference := range references {
		text += fmt.Sprintf("%s,%d.00,%s\n", m.address("bob"), i+1, reference)
	}
	must(os.WriteFile(m.output(name), []byte(text), 0o600))
	pay := m.command(append([]string{"pay", m.output(name), "--asset", "EUR", "--keys", m.output(homes.PayerKeys),
		"--journal-dir", m.output(homes.Journals), "--yes", "--json"}, flags...)...)
	var problems bytes.Buffer
	pay.Stderr = &problems
	out, err := pay.Output()
	if pay.ProcessState.ExitCode() != exitCode {
		panic(fmt.Errorf("tally pay %s: got %v, want exit code %d\n%s", name, err, exitCode, &problems))
	}
	var result struct{ Rows []homes.Row }
	must(json.Unmarshal(out, &result))
	return result.Rows
}

// dropping returns a gateway to the node that fails every request whose transaction has the given reference.
func dropping(reference string) http.HandlerFunc {
	node := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: local(rpcPort)})
	return func(w http.ResponseWriter, r *http.Request) {
		body, err := io.ReadAll(r.Body)
		if err != nil || bytes.Contains(body, hex.AppendEncode(nil, []byte(reference))) {
			w.WriteHeader(http.StatusBadGateway)
			return
		}
		r.Body = io.NopCloser(bytes.NewReader(body))
		node.ServeHTTP(w, r)
	}
}
