package payrun

import (
	"crypto/sha256"
	"crypto/subtle"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"unicode"

	"github.com/tallystick/tallystick/internal/textfile"
	"github.com/tallystick/tallystick/ledger"
)

const (
	cacheDirectory = "cache"
	// Each suffix names a separate cache: for payments before the duplicate period, for each journalIndex, and for the
	// drafts that Compare reads.
	olderSuffix = ".fingerprints"
	indexSuffix = ".index"
	draftSuffix = ".draft"
	// cacheVersion must change whenever the format or a fingerprint does, including the forms of references.
	cacheVersion    = "6 " + unicode.Version
	fingerprintSize = 8
	// maxCacheFileBytes holds over a million payments, far more than one run signs.
	maxCacheFileBytes = 64 << 20
)

// fingerprint is a digest of a payment's payee, and of one form of its reference. Payments of one invoice share a
// fingerprint, whatever their amounts and assets. If there is no reference, the amount takes its place.
type fingerprint [fingerprintSize]byte

// appendFingerprints appends the fingerprints of some legs.
func appendFingerprints(list []fingerprint, legs ...ledger.Leg) []fingerprint {
	for _, leg := range legs {
		forms := []string{words(leg.Reference), compact(leg.Reference)}
		if !hasReference(leg) {
			forms = []string{"=" + leg.Amount.String()} // no form of a reference has punctuation
		}
		for _, form := range forms {
			sum := sha256.Sum256(append(leg.To[:], form...))
			list = append(list, fingerprint(sum[:]))
		}
	}
	return list
}

// appendExactFingerprints appends fingerprints that only equal payments share.
func appendExactFingerprints(list []fingerprint, leg ledger.Leg) []fingerprint {
	first, amount := len(list), sha256.Sum256([]byte(leg.Amount.String()))
	list = appendFingerprints(list, leg)
	for i := first; i < len(list); i++ {
		subtle.XORBytes(list[i][:], list[i][:], amount[:fingerprintSize])
	}
	return list
}

// appendGarbledFingerprint appends a fingerprint that equal payments share if their references differ only outside ASCII.
func appendGarbledFingerprint(list []fingerprint, leg ledger.Leg) []fingerprint {
	if !canBeGarbled(leg) {
		return list
	}
	const removed = -1
	sum := sha256.Sum256(append(leg.To[:], "?"+leg.Amount.String()+" "+masked(leg, removed).Reference...))
	return append(list, fingerprint(sum[:]))
}

// appendAllFingerprints appends every kind of fingerprint, as a search for old payments needs.
func appendAllFingerprints(list []fingerprint, legs ...ledger.Leg) []fingerprint {
	for _, leg := range legs {
		list = appendGarbledFingerprint(appendExactFingerprints(appendFingerprints(list, leg), leg), leg)
	}
	return list
}

// journalCache has a file for each journal, with its fingerprints followed by a checksum.
// A missing or damaged file only means that its journal is parsed again, so writes need no lock or sync, and may fail.
type journalCache struct {
	dir    string
	suffix string
	used   map[string]bool // the keys of the existing journals
}

func newJournalCache(payerDir, suffix string) *journalCache {
	return &journalCache{filepath.Join(payerDir, cacheDirectory), suffix, map[string]bool{}}
}

// key returns the name of a journal's file in the cache, which changes if the journal is modified.
func (c *journalCache) key(path string) (string, error) {
	info, err := os.Stat(path)
	if err != nil {
		return "", err
	}
	sum := sha256.Sum256(fmt.Appendln(nil, cacheVersion, filepath.Base(filepath.Dir(path)), info.Name(), info.Size(), info.ModTime().UnixNano()))
	key := fmt.Sprintf("%x%s", sum[:16], c.suffix)
	c.used[key] = true
	return key, nil
}

func cacheChecksum(key string, data []byte) []byte {
	h := sha256.New()
	h.Write([]byte(key))
	h.Write(data)
	return h.Sum(nil)
}

func (c *journalCache) load(key string) (list []fingerprint, cached bool) {
	data, _, err := textfile.ReadRegular(filepath.Join(c.dir, key), maxCacheFileBytes)
	end := len(data) - sha256.Size
	if err != nil || end < 0 || !slices.Equal(data[end:], cacheChecksum(key, data[:end])) {
		return nil, false
	}
	list = make([]fingerprint, end/fingerprintSize)
	for i := range list {
		list[i] = fingerprint(data[i*fingerprintSize:])
	}
	return list, true
}

func (c *journalCache) store(key string, list []fingerprint) {
	data := make([]byte, 0, len(list)*fingerprintSize+sha256.Size)
	for _, f := range list {
		data = append(data, f[:]...)
	}
	if os.MkdirAll(c.dir, 0o700) == nil {
		_ = os.WriteFile(filepath.Join(c.dir, key), append(data, cacheChecksum(key, data)...), 0o600)
	}
}

// removeUnused deletes the files of journals that have been modified, renamed or deleted, or that no search reads any more.
func (c *journalCache) removeUnused() {
	files, _ := os.ReadDir(c.dir)
	for _, file := range files {
		if name := file.Name(); strings.HasSuffix(name, c.suffix) && !c.used[name] {
			_ = os.Remove(filepath.Join(c.dir, name))
		}
	}
}
