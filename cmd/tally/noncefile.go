package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"time"

	"github.com/gofrs/flock"
	"github.com/spf13/cobra"

	"github.com/tallystick/tallystick/client/nonces"
	"github.com/tallystick/tallystick/config/atomicfile"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/nodehome"
)

// nonceLockTimeout bounds the wait for other commands that use a nonce file.
const nonceLockTimeout = 10 * time.Second

// nonceFile is the path of the nonce reservations for one account on one network. All
// commands of a user share it, so that drafts and payments get distinct nonces.
type nonceFile string

func nonceFileOf(network *ledger.Network, sender crypto.Address) nonceFile {
	return nonceFile(filepath.Join(nodehome.OfUser("nonces"), fmt.Sprintf("%x-%x.json", network.Hash[:8], sender[:])))
}

// update changes the reservations under a lock.
func (f nonceFile) update(change func(nonces.Reservations)) error {
	path := string(f)
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(context.Background(), nonceLockTimeout)
	defer cancel()
	lock := flock.New(path + ".lock")
	if _, err := lock.TryLockContext(ctx, 5*time.Millisecond); err != nil {
		return fmt.Errorf("lock %s: %w", path, err)
	}
	defer lock.Close()

	reserved := nonces.Reservations{}
	data, err := os.ReadFile(path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if err == nil && (json.Unmarshal(data, &reserved) != nil || reserved == nil) {
		return fmt.Errorf("%s is corrupt and should be deleted", path)
	}
	change(reserved)
	if data, err = json.Marshal(reserved); err != nil {
		return err
	}
	return atomicfile.WriteFile(path, 0o600, data)
}

// reserve reserves a nonce as nonces.Reservations does. After an error the nonce is
// still usable, but not reserved.
func (f nonceFile) reserve(next, skip ledger.Nonce, validUntil ledger.UnixTime) (ledger.Nonce, error) {
	nonce := next + skip
	err := f.update(func(r nonces.Reservations) {
		r.Prune(next, ledger.UnixTime(time.Now().Unix()))
		nonce = r.Reserve(next, skip, validUntil)
	})
	return nonce, err
}

// release frees a nonce. If that fails, the reservation ends when it expires.
func (f nonceFile) release(nonce ledger.Nonce) {
	_ = f.update(func(r nonces.Reservations) { delete(r, nonce) })
}

// claim reserves a nonce that the user chose, if possible, so that later commands skip it.
func (f nonceFile) claim(body *ledger.Body) {
	_ = f.update(func(r nonces.Reservations) {
		if until, reserved := r[body.Nonce]; !reserved || until != 0 && (body.ValidUntil == 0 || body.ValidUntil > until) {
			r[body.Nonce] = body.ValidUntil
		}
	})
}

// reserveDraft reserves the nonce of a transaction file.
func (f nonceFile) reserveDraft(c *cobra.Command, next ledger.Nonce, validUntil ledger.UnixTime) (ledger.Nonce, error) {
	nonce, err := f.reserve(next, 0, validUntil)
	if err != nil { // for example, in a container without a writable home directory
		warn(c, "cannot reserve a nonce (%v); this draft has a random one, so check that no other draft has the same", err)
		return next + rand.N[ledger.Nonce](nonces.MaxDrafts), nil
	}
	if nonce >= next+nonces.MaxDrafts {
		f.release(nonce)
		return 0, fails(exitFailed, fmt.Errorf("this account already has %d unsent drafts", nonces.MaxDrafts),
			fmt.Sprintf("send some of them first, or delete %s if they are abandoned", f))
	}
	return nonce, nil
}

// paymentNonces is the client.NonceAllocator of a one-step payment. It ignores errors
// from the file, because client.Pay is safe without reservations.
type paymentNonces struct {
	file  nonceFile
	shown ledger.Nonce // reserved before the user was asked to confirm
	used  bool         // shown has been offered to client.Pay
}

func newPaymentNonces(file nonceFile, next ledger.Nonce, validUntil ledger.UnixTime) *paymentNonces {
	shown, _ := file.reserve(next, 0, validUntil)
	return &paymentNonces{file: file, shown: shown}
}

func (p *paymentNonces) Reserve(_ crypto.Address, next, skip ledger.Nonce, validUntil ledger.UnixTime) ledger.Nonce {
	if !p.used {
		p.used = true
		return p.shown
	}
	nonce, _ := p.file.reserve(next, skip, validUntil)
	return nonce
}

func (p *paymentNonces) Release(_ crypto.Address, nonce ledger.Nonce) { p.file.release(nonce) }

// close frees the first nonce if the command ended before the payment started.
func (p *paymentNonces) close() {
	if !p.used {
		p.file.release(p.shown)
	}
}
