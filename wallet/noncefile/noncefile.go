// Package noncefile stores an account's nonce reservations in a file, so that the drafts
// and payments of separate processes get distinct nonces. Reservations only avoid
// conflicts: payments remain safe if the file is lost or cannot be written.
package noncefile

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"path/filepath"
	"sync"
	"time"

	"github.com/gofrs/flock"

	"github.com/tallystick/tallystick/client/nonces"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/internal/atomicfile"
	"github.com/tallystick/tallystick/internal/textfile"
	"github.com/tallystick/tallystick/ledger"
)

// lockTimeout limits the wait for other processes that use the file.
const lockTimeout = 10 * time.Second

// ErrTooManyDrafts means that every nonce available to drafts (unsent transaction files) is reserved.
var ErrTooManyDrafts = fmt.Errorf("this account already has %d unsent drafts", nonces.MaxDrafts)

// File is the path of the reservations for one account on one network.
type File string

// The In function returns the path of the account's reservation file in dir.
func In(dir string, network *ledger.Network, sender crypto.Address) File {
	return File(filepath.Join(dir, fmt.Sprintf("%x-%x.json", network.Hash[:8], sender[:])))
}

// update changes the reservations under a lock.
func (f File) update(change func(nonces.Reservations)) error {
	path := string(f)
	if err := atomicfile.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(context.Background(), lockTimeout)
	defer cancel()
	lock := flock.New(path + ".lock")
	if _, err := lock.TryLockContext(ctx, 5*time.Millisecond); err != nil {
		return fmt.Errorf("lock %s: %w", path, err)
	}
	defer lock.Close()

	reserved := nonces.Reservations{}
	data, err := textfile.Read(path, textfile.MaxBytes)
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

// reserve reserves a nonce with nonces.Reservations.Reserve. After an error the nonce is still usable, but not
// reserved.
func (f File) reserve(next, skip ledger.Nonce, validUntil ledger.UnixTime) (ledger.Nonce, error) {
	nonce := next + skip
	err := f.update(func(r nonces.Reservations) {
		r.Prune(next, ledger.UnixTime(time.Now().Unix()))
		nonce = r.Reserve(next, skip, validUntil)
	})
	return nonce, err
}

// release frees a nonce. If that fails, the nonce stays reserved until the reservation expires.
func (f File) release(nonce ledger.Nonce) {
	_ = f.update(func(r nonces.Reservations) { delete(r, nonce) })
}

// Reservations returns the reservations that have not expired. If the file cannot be read, it returns none.
func (f File) Reservations() (current nonces.Reservations) {
	_ = f.update(func(r nonces.Reservations) {
		r.Prune(0, ledger.UnixTime(time.Now().Unix()))
		current = r
	})
	return current
}

// Claim tries to reserve a nonce that the user chose, so that later senders skip that nonce.
func (f File) Claim(body *ledger.Body) {
	_ = f.update(func(r nonces.Reservations) {
		until, reserved := r[body.Nonce]
		outlastsReservation := until != 0 && (body.ValidUntil == 0 || body.ValidUntil > until) // 0 means no expiry
		if !reserved || outlastsReservation {
			r[body.Nonce] = body.ValidUntil
		}
	})
}

// ReserveDraft reserves the nonce of a transaction file. If it fails with an error other than ErrTooManyDrafts,
// it also returns a random nonce, which is usable but not reserved.
func (f File) ReserveDraft(next ledger.Nonce, validUntil ledger.UnixTime) (ledger.Nonce, error) {
	nonce, err := f.reserve(next, 0, validUntil)
	if err != nil { // for example, in a container without a writable home directory
		return next + rand.N[ledger.Nonce](nonces.MaxDrafts), err
	}
	if nonce >= next+nonces.MaxDrafts {
		f.release(nonce)
		return 0, ErrTooManyDrafts
	}
	return nonce, nil
}

// Allocator is the client.NonceAllocator of a payment made with client.Pay. It ignores errors from
// the file, because client.Pay is safe without reservations.
type Allocator struct {
	*Shared
	First ledger.Nonce // reserved in advance, so that it can be shown before signing
	used  bool         // Reserve has returned First
}

// Allocator reserves the first nonce of a payment. The caller must close the result.
func (f File) Allocator(next ledger.Nonce, validUntil ledger.UnixTime) *Allocator {
	first, _ := f.reserve(next, 0, validUntil)
	return &Allocator{Shared: f.Shared(), First: first}
}

// Reserve implements client.NonceAllocator.
func (a *Allocator) Reserve(sender crypto.Address, next, skip ledger.Nonce, validUntil ledger.UnixTime) ledger.Nonce {
	if !a.used {
		a.used = true
		return a.First
	}
	return a.Shared.Reserve(sender, next, skip, validUntil)
}

// Close frees the first nonce if the payment never started.
func (a *Allocator) Close() {
	if !a.used {
		a.file.release(a.First)
	}
}

// Shared is a client.NonceAllocator for concurrent calls of client.Pay. Like Allocator, it ignores errors from the
// file.
type Shared struct {
	file File
	mu   sync.Mutex // makes goroutines queue for the file, because its lock can only be polled
}

// Shared returns an allocator that reserves each nonce when it is needed.
func (f File) Shared() *Shared { return &Shared{file: f} }

// Reserve implements client.NonceAllocator.
func (s *Shared) Reserve(_ crypto.Address, next, skip ledger.Nonce, validUntil ledger.UnixTime) ledger.Nonce {
	s.mu.Lock()
	defer s.mu.Unlock()
	nonce, _ := s.file.reserve(next, skip, validUntil)
	return nonce
}

// Release implements client.NonceAllocator.
func (s *Shared) Release(_ crypto.Address, nonce ledger.Nonce) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.file.release(nonce)
}
