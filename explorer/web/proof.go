package web

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"html/template"
	"net/http"
	"time"

	"rsc.io/qr"

	"github.com/tallystick/tallystick/client/proof"
	"github.com/tallystick/tallystick/explorer"
	"github.com/tallystick/tallystick/explorer/api"
	"github.com/tallystick/tallystick/explorer/limit"
	"github.com/tallystick/tallystick/ledger"
)

const (
	// maxProofCodes limits the QR codes of a complete receipt. A longer proof is offered only as a download.
	maxProofCodes = 60
	// pageProofCodes limits the QR codes on a page. Each takes about 25 KB.
	pageProofCodes = 10
	// maxPrintableGenesisBytes is the size of a genesis document above which a proof is not even compressed. Such a
	// document lists too many addresses to fit in maxProofCodes.
	maxPrintableGenesisBytes = 4 << 20
	// printedEffectBytes estimates the memory of each effect while a complete receipt is sent.
	printedEffectBytes = 3 << 9
)

type proofData struct {
	*transactionData
	Generated uint64 // the time of printing
	File      string // link to the proof
	Genesis   string // the genesis hash
	SizeBytes uint64
	Count     int             // number of QR codes; 0 if there are far too many
	Codes     []template.HTML // empty if there are too many
}

// OmitsCodes reports whether only the complete receipt has the QR codes.
func (d *proofData) OmitsCodes() bool {
	return d.Codes == nil && 0 < d.Count && d.Count <= maxProofCodes
}

// proof renders a printable receipt with its proof and instructions for verifying it.
func (s *site) proof(r *http.Request) (*view, error) {
	v, err := s.consistent(s.transaction)(r)
	if err != nil {
		return nil, err
	}
	t := v.Data.(*transactionData)
	if s.proofs == nil {
		return nil, &clientError{http.StatusConflict, "Receipt proofs are not available on this explorer."}
	}
	if err := t.ReserveEvents(r.Context()); err != nil {
		return nil, err
	}
	p, err := explorer.Prove(r.Context(), s.proofs, explorer.Prover.FullReceiptProof, t.Hash, ledger.Height(t.Height))
	switch {
	case errors.Is(err, explorer.ErrNoProof) || err == nil && p == nil:
		return nil, &clientError{http.StatusConflict, "The proof will be available after the next block. Try again in a moment."}
	case errors.Is(err, explorer.ErrPruned):
		return nil, &clientError{
			http.StatusGone,
			"This explorer's node has pruned the block. Use a node with full history, or create the proof from an archive.",
		}
	case err != nil:
		return nil, err
	}
	var file boundedFile
	if len(p.Genesis) <= maxPrintableGenesisBytes {
		file.limit = proof.MaxBytes
	}
	if err := p.WriteJSON(&file); err != nil {
		return nil, err
	}
	d := &proofData{
		transactionData: t, Generated: uint64(time.Now().Unix()), File: api.Prefix + "/transactions/" + t.Hash.String() + "/full-proof",
		Genesis: hashOfText(p.Genesis), SizeBytes: file.size,
	}
	var codes []string
	if file.size <= file.limit {
		codes = proof.Codes(file.content)
	}
	d.Count = len(codes)
	maxCodes := fitted(r.Context(), pageProofCodes)
	if isComplete(r) {
		maxCodes, t.Window = maxProofCodes, window{End: t.Window.Count, Count: t.Window.Count}
		if err := limit.KeepMemory(r.Context(), t.Window.Count*printedEffectBytes); err != nil {
			return nil, err
		}
	}
	if len(codes) <= maxCodes {
		for i, code := range codes {
			d.Codes = append(d.Codes, qrCode(code, fmt.Sprintf("QR code %d of %d", i+1, len(codes)), qr.L))
		}
	}
	return &view{
		name:     "proof",
		Title:    "Receipt for " + t.Hash.String()[:10] + "…",
		Nav:      "transactions",
		Data:     d,
		status:   v.status,
		streamed: isComplete(r),
	}, nil
}

// boundedFile measures a file, and keeps its content only up to a limit.
type boundedFile struct {
	content     []byte
	size, limit uint64
}

func (f *boundedFile) Write(p []byte) (int, error) {
	if f.size += uint64(len(p)); f.size <= f.limit {
		f.content = append(f.content, p...)
	}
	return len(p), nil
}

// hashOfText returns the SHA-256 of a text in hex, without copying all of the text at once.
func hashOfText(text string) string {
	hash, part := sha256.New(), make([]byte, 32<<10)
	for text != "" {
		n := copy(part, text)
		hash.Write(part[:n])
		text = text[n:]
	}
	return fmt.Sprintf("%x", hash.Sum(nil))
}
