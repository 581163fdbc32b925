package approvals

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/internal/atomicfile"
	"github.com/tallystick/tallystick/internal/jsonfile"
	"github.com/tallystick/tallystick/internal/textfile"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
	"github.com/tallystick/tallystick/wallet/txfile"
)

const (
	// A draft's files are named after its body hash: an ordinary transaction file, its state in JSON, and an empty
	// marker while it is being sent.
	fileSuffix   = ".json"
	stateSuffix  = ".state"
	markerSuffix = ".send"

	maxFinished = 500 // drafts with a final outcome; older ones are deleted
)

// state is what the service stores about a draft, besides its transaction file.
type state struct {
	Created   time.Time    `json:"created"`
	CreatedBy string       `json:"createdBy"`         // the name of an API key, if keys are required
	Form      string       `json:"form"`              // the token of the form that created the draft, if any
	Cancels   *crypto.Hash `json:"cancels,omitempty"` // the withdrawn draft whose nonce this draft spends
	Sent      bool         `json:"sent"`              // stored before the first attempt, so false proves that there was none
	Withdrawn bool         `json:"withdrawn"`
	Request   sendRequest  `json:"request,omitzero"`
	Rejection string       `json:"rejection,omitempty"` // why a node has rejected the draft since the latest request
	Declines  []decline    `json:"declines,omitempty"`  // shared, and never modified
	Accepted  []acceptance `json:"accepted,omitempty"`  // shared, and never modified
	Upload    *upload      `json:"upload,omitempty"`    // nil unless the draft was made from a payment file
	Origin    origin       `json:"origin,omitzero"`     // zero unless Upload is set
	OldKeys   *keySet      `json:"oldKeys,omitempty"`   // of a key change: the account's keys at the latest attempt to send it

	Outcome     string       `json:"outcome"` // wire.OutcomePaid or wire.OutcomeFailed; empty while the draft is open
	Message     string       `json:"message"`
	Transaction *crypto.Hash `json:"transaction,omitempty"` // the transaction that spent the nonce
	Finished    time.Time    `json:"finished,omitzero"`
	Replaced    replacement  `json:"replaced,omitempty"` // of a failed draft
}

// draft is a snapshot of a draft.
type draft struct {
	state
	ID   crypto.Hash
	File *txfile.File // shared, and never modified

	// The sender's schedule, and the result of its latest check, are not stored.
	due       time.Time
	pause     time.Duration
	failure   error
	rechecked bool // the sender has checked for duplicates since the latest request or restart

	notice url.Values // only in a request's result: the query with which the draft's page explains that nothing changed
}

// active reports whether the service collects signatures for the draft, or sends it.
func (d draft) active() bool { return d.Outcome == "" && !d.Withdrawn }

// store keeps the drafts in memory, and makes each change durable before it becomes visible.
type store struct {
	dir  string
	stop func(cause error) // stops the service

	uploads     sync.Mutex // held from parsing an uploaded file until its draft is stored
	uploadSlots sync.Map   // a semaphore for each API key's name

	assetNames sync.Map // the describe.AssetName of each asset address that a page has read; not stored

	mu      sync.Mutex // guards the fields below, and the directory
	drafts  map[crypto.Hash]draft
	failure error // the first failed write
}

// load reads the directory. It fails if any draft is unreadable, because its nonce could otherwise be allocated again.
func (s *store) load(network *ledger.Network) error {
	entries, err := os.ReadDir(s.dir)
	if err != nil {
		return err
	}
	for _, entry := range entries {
		var d draft
		if name, ok := strings.CutSuffix(entry.Name(), fileSuffix); !ok || d.ID.UnmarshalText([]byte(name)) != nil {
			continue
		}
		if err := s.read(&d, network); err != nil {
			return fmt.Errorf("draft %s: %w; restore it from a backup, or move it away and check whether it was paid", s.path(d, fileSuffix), err)
		}
		if !s.hasMarker(d) {
			d.Request = sendRequest{}
		}
		s.drafts[d.ID] = d
	}
	s.markCancellations()
	return atomicfile.RemoveTemporary(s.dir)
}

// markCancellations completes the states of releases up to 0.5.0, which do not say that a cancellation won or lost.
func (s *store) markCancellations() {
	mark := func(loser, winner draft, as replacement) {
		if loser.Outcome == wire.OutcomeFailed && winner.Outcome == wire.OutcomePaid && loser.Replaced == "" {
			loser.Replaced = as
			s.drafts[loser.ID] = loser
		}
	}
	for _, d := range s.drafts {
		if d.Cancels != nil {
			mark(s.drafts[*d.Cancels], d, cancelled)
			mark(d, s.drafts[*d.Cancels], tooLate)
		}
	}
}

func (s *store) read(d *draft, network *ledger.Network) error {
	data, err := textfile.Read(s.path(*d, fileSuffix), txfile.MaxBytes)
	if err == nil {
		d.File, err = txfile.Parse(textfile.Plain(data))
	}
	if err != nil {
		return err
	}
	if err := checkNetwork(d.File, network); err != nil {
		return err
	}
	if network.BodyHash(&d.File.Body) != d.ID {
		return errors.New("the transaction was changed after it was stored")
	}
	if data, err = textfile.Read(s.path(*d, stateSuffix), txfile.MaxBytes); err == nil {
		err = jsonfile.UnmarshalStrict(textfile.Plain(data), jsonfile.SchemaOf(&d.state), &d.state)
	}
	if err != nil {
		return fmt.Errorf("its %s file: %w", stateSuffix, err)
	}
	return nil
}

// checkNetwork rejects a file for another network. f can be nil.
func checkNetwork(f *txfile.File, n *ledger.Network) error {
	if f != nil && (f.Network.ID != n.ID || f.Network.ChainID != n.ChainID) {
		return reject(http.StatusBadRequest,
			"the file is for the network %s (chain %d), but the service's node is on %s (chain %d)",
			f.Network.ID, f.Network.ChainID, n.ID, n.ChainID)
	}
	return nil
}

func (s *store) path(d draft, suffix string) string {
	return filepath.Join(s.dir, d.ID.String()+suffix)
}

// list returns every draft, newest first.
func (s *store) list() []draft {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.SortedFunc(maps.Values(s.drafts), func(a, b draft) int { return b.Created.Compare(a.Created) })
}

// find returns a draft that matches, or errNoDraft.
func (s *store) find(matches func(draft) bool) (draft, error) {
	drafts := s.list()
	if i := slices.IndexFunc(drafts, matches); i >= 0 {
		return drafts[i], nil
	}
	return draft{}, errNoDraft
}

// get returns the draft with a body hash, or errNoDraft.
func (s *store) get(id crypto.Hash) (draft, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	d, ok := s.drafts[id]
	if !ok {
		return d, errNoDraft
	}
	return d, nil
}

// update changes the current version of a draft atomically, and returns the result. After an error it returns seen.
func (s *store) update(seen draft, change func(*draft) error) (draft, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	d, ok := s.drafts[seen.ID]
	if !ok {
		return seen, errNoDraft
	}
	if err := change(&d); err != nil {
		return seen, err
	}
	if err := s.put(d); err != nil {
		return seen, err
	}
	return d, nil
}

// put stores a new or changed draft. A failed write may still have persisted, so memory can then no longer be trusted:
// every later change fails, and the service stops. The caller holds mu.
func (s *store) put(d draft) error {
	old := s.drafts[d.ID]
	if d.File != old.File { // the file must remain readable
		if data, err := d.File.Marshal(); err != nil || len(data) > txfile.MaxBytes || len(d.File.Signatures) > ledger.MaxSignatures {
			return reject(http.StatusRequestEntityTooLarge, "a draft is limited to %d MiB and %d signatures", txfile.MaxBytes>>20, ledger.MaxSignatures)
		}
	}
	if s.failure != nil {
		return s.failure
	}
	if err := s.write(old, d); err != nil {
		s.failure = fmt.Errorf("the service cannot write to its directory, and has stopped: %w", err)
		s.stop(s.failure)
	}
	return s.failure
}

// write stores the files that have changed. The transaction file is last, and is the commit point of a new draft or
// signature. A crash before it leaves the other files of a draft that nobody has seen, which are ignored, or a request
// to send an incomplete draft, which the sender drops.
func (s *store) write(old, d draft) error {
	if err := s.writeState(old, &d); err != nil {
		return err
	}
	if d.File != old.File {
		if err := d.File.Save(s.path(d, fileSuffix)); err != nil {
			return err
		}
	}
	if s.drafts[d.ID] = d; d.Outcome == old.Outcome {
		return nil
	}
	finished := slices.DeleteFunc(slices.Collect(maps.Values(s.drafts)), func(d draft) bool { return d.Outcome == "" })
	if len(finished) <= maxFinished {
		return nil
	}
	oldest := slices.MinFunc(finished, func(a, b draft) int { return a.Finished.Compare(b.Finished) })
	delete(s.drafts, oldest.ID)
	// A transaction file without its state file would stop the next start, so its removal must be durable first.
	if err := errors.Join(os.Remove(s.path(oldest, fileSuffix)), atomicfile.SyncDir(s.dir)); err != nil {
		return err
	}
	return os.Remove(s.path(oldest, stateSuffix))
}

// writeState stores a changed state, after its marker.
func (s *store) writeState(old draft, d *draft) error {
	before, err := json.Marshal(old.state)
	if err != nil {
		return err
	}
	data, err := json.Marshal(d.state)
	if err != nil || bytes.Equal(data, before) {
		return err
	}
	if err := s.writeMarker(d); err != nil {
		return err
	}
	if data, err = json.Marshal(d.state); err != nil {
		return err
	}
	return atomicfile.WriteFile(s.path(*d, stateSuffix), 0o600, data)
}
