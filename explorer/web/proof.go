package web

import (
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"html/template"
	"net/http"
	"time"

	"rsc.io/qr"

	"github.com/tallystick/tallystick/client/proof"
	"github.com/tallystick/tallystick/explorer"
	"github.com/tallystick/tallystick/explorer/api"
	"github.com/tallystick/tallystick/ledger"
)

// maxProofCodes is how many QR codes a page has. A longer proof is kept as a file.
const maxProofCodes = 60

type proofData struct {
	*transactionData
	Made      uint64 // when, for paper
	File      string // where the proof is
	Genesis   string // the genesis hash
	SizeBytes int
	Links     int
	Count     int             // of QR codes
	Codes     []template.HTML // none where there would be too many
}

// proof renders a printable receipt with its proof and instructions for verifying it.
func (s *site) proof(r *http.Request) (*view, error) {
	v, err := s.consistent(s.transaction)(r)
	if err != nil {
		return nil, err
	}
	t := v.Data.(*transactionData)
	if s.proofs == nil {
		return nil, &refusal{http.StatusConflict, "This explorer has no node that proves receipts."}
	}
	p, err := explorer.Prove(r.Context(), s.proofs, explorer.Prover.FullReceiptProof, t.Hash, ledger.Height(t.Height))
	switch {
	case errors.Is(err, explorer.ErrNoProof) || err == nil && p == nil:
		return nil, &refusal{http.StatusConflict, "The receipt can be proved with the next block. Try again in a moment."}
	case errors.Is(err, explorer.ErrPruned):
		return nil, &refusal{http.StatusGone, "The node behind this explorer no longer keeps the block. Ask a node with full history, or make the proof from an archive."}
	case err != nil:
		return nil, err
	}
	file, err := json.Marshal(p)
	if err != nil {
		return nil, err
	}
	codes := proof.Codes(file)
	d := &proofData{
		transactionData: t, Made: uint64(time.Now().Unix()), File: api.Prefix + "/transactions/" + t.Hash.String() + "/full-proof",
		Genesis: fmt.Sprintf("%x", sha256.Sum256([]byte(p.Genesis))), SizeBytes: len(file), Links: len(p.Links), Count: len(codes),
	}
	if len(codes) <= maxProofCodes {
		for i, code := range codes {
			d.Codes = append(d.Codes, qrCode(code, fmt.Sprintf("QR code %d of %d", i+1, len(codes)), qr.L))
		}
	}
	return &view{name: "proof", Title: "Receipt of " + t.Hash.String()[:10] + "…", Nav: "transactions", Data: d, status: v.status}, nil
}
