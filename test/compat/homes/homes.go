// Package homes packs and unpacks the data that a released binary stored, together with
// the responses it gave. The record command writes these fixtures, and the tests of
// package compat open them with the current code.
package homes

import (
	"archive/tar"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/klauspost/compress/zstd"
)

// File is the fixture's name in a release's test data.
const File = "homes.tar.zst"

// The contents of a fixture, all from one validator. The fixture of 0.1.0 has only Stopped and Killed.
const (
	Stopped    = "stopped"     // the validator's home after a clean shutdown
	Killed     = "killed"      // its home one payment later, after kill -9
	Backup     = "backup"      // taken while the validator ran, at the height of Stopped
	Archive    = "archive"     // its blocks below the height of Stopped
	Snapshot   = "snapshot"    // a file exported a few blocks before that height
	Signer     = "signer"      // the remote signer that its key was moved to at the end
	SignerNode = "signer-node" // its home after it used that signer; has a lock record since 0.6.0
)

// The additional contents of fixtures since 0.3.0.
const (
	SuccessorGenesis = "successor/genesis.json" // exported from Stopped, with predecessor.state in the same directory
	SuccessorNode    = "successor-node"         // the home of the successor's validator, after one payment

	// The following files belong to Payer.
	PayerKeys      = "payer/keys"
	Journals       = "payer/journals"       // of the runs of FinishedFile and UnfinishedFile
	FinishedFile   = "payer/finished.csv"   // every row is paid
	UnfinishedFile = "payer/unfinished.csv" // the last row is signed, but never reached the node
	PaymentRecord  = "payer/record.json"    // of a payment that was applied
)

// The additional contents of fixtures since 0.4.0.
const (
	GoStore         = "idempotency/go"         // written by tally, through the Go client
	TypeScriptStore = "idempotency/typescript" // written by the TypeScript package
	Approvals       = "approvals"              // the directory of a service that used the API keys of Stopped
	AddressBook     = "book.csv"               // that service's payees
)

// The additional contents of fixtures since 0.9.0.
const (
	Outdated  = "outdated"  // Stopped, after it has found that a backup has later blocks; it lists its backups and archives
	Abandoned = "abandoned" // Outdated, after its operator has abandoned those blocks

	Mempool        = "mempool"               // a saved mempool, with a payment that is valid in Stopped
	RestoredCursor = "cursors/restored.json" // the webhook's cursor in a home that was restored from Backup
	LostCursor     = "cursors/lost.json"     // the null cursor of a webhook that could not start

	// DepositFile is like UnfinishedFile, but Customer pays it in DepositA, and Merchant receives DepositB.
	DepositFile = "payer/deposits.csv"
	UploadFile  = "upload.csv" // the payment file of Drafts.OpenUpload
)

// The symbols of two banks' deposit assets, whose reserve asset is EUR, and the ledgertest names of their customers.
const (
	DepositA, DepositB = "EURA", "EURB"

	Customer = "kim" // has chosen DepositA; the name is also the directory of its key file
	Merchant = "leo" // has chosen DepositB
)

// Sender is the ledgertest name of the account that pays in Recording.TimedOut, and the directory of its key file.
const Sender = "mia"

// CommittedCents remain in Recording.CommittedHold.
const CommittedCents = 600

// Payer is the ledgertest name of the account that pays with `tally pay` and `tally transfer --record`.
const Payer = "hana"

// recordingFile is the name of the Recording in the archive.
const recordingFile = "recording.json"

// Recording holds a release's responses, and the data needed to repeat the requests.
type Recording struct {
	// APIKey has all scopes, and Passphrase decrypts all key files.
	APIKey, Passphrase string
	// Height is the newest block in Stopped.
	Height uint64
	// Admins are the members' admin accounts, by name.
	Admins map[string]string
	// Hold identifies a hold that is open in the Stopped home. Its payee is ledgertest's "bob".
	Hold string
	// Proposal identifies a proposal that is open in the Stopped home. A yes vote by Bank A would pass it.
	Proposal uint64
	// Questions are in the order in which they were asked.
	Questions []Question

	// The remaining fields are empty before 0.3.0.

	// Generations are the node's status at the previous and the latest generation of Backup.
	Generations []Status `json:",omitempty"`
	// BoundKey and ExpiredKey are API keys that are bound to the account of ledgertest's "alice". BoundKey expires
	// at BoundKeyExpiry, and ExpiredKey expired during the recording.
	BoundKey, ExpiredKey string `json:",omitempty"`
	// Finished and Unfinished are the rows that `tally pay` reported for FinishedFile and UnfinishedFile.
	Finished, Unfinished []Row `json:",omitempty"`
	// Receipt is the output of the command that wrote PaymentRecord.
	Receipt json.RawMessage `json:",omitempty"`
	// Successor has the responses of SuccessorNode.
	Successor *Recording `json:",omitempty"`

	// The remaining fields are empty before 0.4.0.

	// Keyed lists the payments in both stores. An unknown payment precedes the failed one, whose retry could take its nonce.
	Keyed []KeyedPayment `json:",omitempty"`
	// Capture captured a whole hold, with a key in GoStore.
	Capture *Command `json:",omitempty"`
	// Deposits lists the batches that the TypeScript package reported for ledgertest's "bob".
	Deposits json.RawMessage `json:",omitempty"`
	// Drafts are in Approvals.
	Drafts *Drafts `json:",omitempty"`

	// The remaining fields are empty before 0.9.0.

	// CommittedHold is Customer's hold for Merchant. It is open in the Stopped home, and the only committed hold.
	CommittedHold string `json:",omitempty"`
	// UnfinishedDeposits are the rows that `tally pay` reported for DepositFile.
	UnfinishedDeposits []Row `json:",omitempty"`
	// PendingHash identifies the transaction in Mempool.
	PendingHash string `json:",omitempty"`
	// TimedOut has the arguments of a command that left an automatic record in .tallystick. Its payment of KeyedCents
	// never reached the node, and is still valid.
	TimedOut []string `json:",omitempty"`
}

// BoundKeyExpiry is the expiry of Recording.BoundKey, in RFC 3339 format.
const BoundKeyExpiry = "2999-01-31T12:00:00Z"

// Status is the part of a ledger_status response that identifies the latest block and state.
type Status struct {
	Height             uint64
	BlockHash, AppHash string
}

// Row is a row in the output of `tally pay --json`.
type Row struct{ Reference, Status, Hash string }

// Question is a request and the release's response.
type Question struct {
	// Method and Params are a JSON-RPC call. If Method is empty, Path is a path in the REST API.
	Method string          `json:",omitempty"`
	Params json.RawMessage `json:",omitempty"`
	Path   string          `json:",omitempty"`
	// Newest is true if the response depends on the latest state.
	Newest bool `json:",omitempty"`
	Answer json.RawMessage
}

// Name describes the request.
func (q Question) Name() string {
	if q.Method == "" {
		return q.Path
	}
	var params bytes.Buffer
	if json.Compact(&params, q.Params) != nil {
		return q.Method
	}
	return q.Method + params.String()
}

// window is the compression window. It is large because the directories are nearly identical.
const window = 128 << 20

// Unpack extracts an archive into the existing directory dir, and returns its recording.
func Unpack(archive, dir string) (*Recording, error) {
	file, err := os.Open(archive)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	plain, err := zstd.NewReader(file, zstd.WithDecoderMaxWindow(window), zstd.WithDecoderConcurrency(1))
	if err != nil {
		return nil, err
	}
	defer plain.Close()
	for r := tar.NewReader(plain); ; {
		header, err := r.Next()
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			return nil, fmt.Errorf("%s: %w", archive, err)
		}
		if !filepath.IsLocal(header.Name) {
			return nil, fmt.Errorf("%s: the path %q is outside the archive", archive, header.Name)
		}
		if err := unpackFile(filepath.Join(dir, header.Name), r); err != nil {
			return nil, err
		}
	}
	data, err := os.ReadFile(filepath.Join(dir, recordingFile))
	if err != nil {
		return nil, err
	}
	recording := new(Recording)
	return recording, json.Unmarshal(data, recording)
}

func unpackFile(name string, from io.Reader) error {
	if err := os.MkdirAll(filepath.Dir(name), 0o700); err != nil {
		return err
	}
	file, err := os.OpenFile(name, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	if _, err := io.Copy(file, from); err != nil {
		file.Close()
		return err
	}
	return file.Close()
}

// Pack archives the files in dir with a recording. Its output is deterministic.
func Pack(archive, dir string, recording *Recording) error {
	data, err := json.MarshalIndent(recording, "", " ")
	if err != nil {
		return err
	}
	if err := os.WriteFile(filepath.Join(dir, recordingFile), data, 0o600); err != nil {
		return err
	}
	file, err := os.Create(archive)
	if err != nil {
		return err
	}
	defer file.Close()
	packed, err := zstd.NewWriter(file, zstd.WithEncoderLevel(zstd.SpeedBestCompression),
		zstd.WithWindowSize(window), zstd.WithEncoderConcurrency(1))
	if err != nil {
		return err
	}
	w := tar.NewWriter(packed)
	if err := packFiles(w, dir); err != nil {
		return err
	}
	return errors.Join(w.Close(), packed.Close())
}

func packFiles(w *tar.Writer, dir string) error {
	return filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		name, err := filepath.Rel(dir, path)
		if err != nil {
			return err
		}
		data, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		header := &tar.Header{Name: filepath.ToSlash(name), Mode: 0o600, Size: int64(len(data)), ModTime: time.Unix(0, 0)}
		if err := w.WriteHeader(header); err != nil {
			return err
		}
		_, err = w.Write(data)
		return err
	})
}
