package approvals

import (
	"cmp"
	"encoding/json"
	"net/http"
	"net/url"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/explorer/api"
	"github.com/tallystick/tallystick/explorer/signin"
	"github.com/tallystick/tallystick/internal/textfile"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/apikey"
	"github.com/tallystick/tallystick/rpc/wire"
	"github.com/tallystick/tallystick/wallet/txfile"
)

// The command line posts to these paths.
const (
	DraftsPath = api.Prefix + "/drafts"  // the request is a transaction file
	NoncesPath = api.Prefix + "/nonces/" // the path continues with an account
)

// Response is the response to the command line.
type Response struct {
	BodyHash *crypto.Hash  `json:"bodyHash,omitempty"` // of the submitted draft
	Nonce    *ledger.Nonce `json:"nonce,omitempty"`
	Warnings []string      `json:"warnings,omitempty"` // about the submitted draft
	Detail   string        `json:"detail,omitempty"`   // an error message
	// Unaccepted has the names of the findings that have stopped the request. Detail describes them.
	Unaccepted []string `json:"unaccepted,omitempty"`
}

// postFile imports a file. An approver's key can only add signatures to an existing draft.
func (s *Service) postFile(w http.ResponseWriter, r *http.Request) error {
	const clerksOnly = "only an API key that has the submit scope can create a draft"
	isClerk := keyOf(r.Context()).Scopes.Has(apikey.Submit)
	data, err := textfile.ReadFrom(r.Body, "the request", txfile.MaxBytes)
	f, invalid := txfile.Parse(textfile.Plain(data))
	if err = cmp.Or(err, invalid); err != nil && !isClerk {
		return reject(http.StatusForbidden, "%s, and this is not a valid copy of one: %v", clerksOnly, err)
	} else if err != nil {
		return reject(http.StatusBadRequest, "the transaction file is invalid: %v", err)
	}
	_, missing := s.store.get(f.Network.BodyHash(&f.Body))
	if missing != nil && !isClerk {
		return reject(http.StatusForbidden, "%s, and the service does not have this transaction yet", clerksOnly)
	}
	d, err := s.importFile(r, f)
	if err != nil {
		return err
	}
	s.record(r, d)
	return json.NewEncoder(w).Encode(Response{BodyHash: &d.ID, Nonce: &f.Body.Nonce, Warnings: s.newPage(r, "", "").fileWarnings(d, missing != nil)})
}

func (s *Service) postNonce(w http.ResponseWriter, r *http.Request) error {
	account, _ := crypto.ParseAddress(r.PathValue("account")) // the service does not own the zero address
	nonce, err := s.reserve(r.Context(), account)
	if err != nil {
		return err
	}
	return json.NewEncoder(w).Encode(Response{Nonce: &nonce})
}

// record logs who created or changed a draft.
func (s *Service) record(r *http.Request, d draft) {
	noteDraft(r, d)
	s.Log.Info("approvals: "+r.Pattern, "draft", d.ID, "user", keyOf(r.Context()).Name, "signers", d.File.Signers(),
		"accept", acceptedIn(r))
}

// draftOf returns the draft that the request's path names.
func (s *Service) draftOf(r *http.Request) (draft, error) {
	d, err := s.store.find(func(d draft) bool { return d.ID.String() == r.PathValue("id") })
	if err == nil {
		noteDraft(r, d)
	}
	return d, err
}

// noteDraft adds a draft and its sender to the request's line in the access log.
func noteDraft(r *http.Request, d draft) {
	about := signin.Subjects(r.Context())
	about.AddHash(d.ID)
	about.AddAddress(d.File.Body.Sender)
}

// action returns the handler of a button. It passes the path's draft, if any, to act, and shows the resulting draft.
func (s *Service) action(act func(*http.Request, draft) (draft, error)) handler {
	return func(w http.ResponseWriter, r *http.Request) error {
		d, err := s.draftOf(r)
		if err == nil || r.PathValue("id") == "" {
			d, err = act(r, d)
		}
		if err == nil {
			s.record(r, d)
			page := url.URL{Path: "/drafts/" + d.ID.String(), RawQuery: d.notice.Encode()}
			http.Redirect(w, r, page.String(), http.StatusSeeOther)
		}
		return err
	}
}

// download serves the transaction file. It omits a withdrawn draft's signatures, which could still pay it.
func (s *Service) download(w http.ResponseWriter, r *http.Request) error {
	d, err := s.draftOf(r)
	if err != nil {
		return err
	}
	if d.Withdrawn {
		d.File = d.File.Without(d.File.Signers())
	}
	data, err := d.File.Marshal()
	w.Header().Set("Content-Type", "application/json")
	w.Write(data)
	return err
}

// sign adds a wallet's signature. The signer is recovered from the stored body, which the page cannot change.
func (s *Service) sign(r *http.Request, d draft) (draft, error) {
	var raw wire.Bytes
	notHex := raw.UnmarshalText([]byte(r.PostForm.Get("signature")))
	signature, invalid := crypto.ParseSignature(raw)
	signer, err := crypto.Recover(d.File.Network.TypedDataDigest(&d.File.Body), signature)
	if cmp.Or(notHex, invalid, err) != nil {
		return d, reject(http.StatusBadRequest, "your signature was not added, because the wallet's response is malformed; try again, or use another wallet")
	}
	if !d.Withdrawn && d.File.SignedBy(signer) {
		d.notice = url.Values{"signed": {signer.String()}}
		return d, nil
	}
	signed := &txfile.File{Network: d.File.Network, Body: d.File.Body}
	signed.Add(ledger.SchemeTypedData, signature, signer)
	return s.merge(r, d, signed, fromPage)
}
