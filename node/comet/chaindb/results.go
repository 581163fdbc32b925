package chaindb

import (
	"errors"
	"sort"
)

// resultsPerBatch is the number of heights that one call of DeleteResults covers.
const resultsPerBatch = 1000

// HasResults reports whether CometBFT still stores the results of a height.
func (c Chain) HasResults(height int64) (bool, error) { return c.StateDB.Has(resultsKey(height)) }

// DeleteResults deletes one batch of the oldest results up to the height `last`, and reports whether more
// remain.
func (c Chain) DeleteResults(last int64) (more bool, err error) {
	base := max(c.Base(), 1)
	first := base + int64(sort.Search(int(max(0, last-base+1)), func(i int) bool {
		has, readErr := c.HasResults(base + int64(i))
		err = errors.Join(err, readErr)
		return has
	}))
	if err != nil || first > last {
		return false, err
	}
	results, commits := c.StateDB.NewBatch(), c.BlockDB.NewBatch()
	defer results.Close()
	defer commits.Close()
	next := min(last+1, first+resultsPerBatch)
	for h := first; h < next; h++ {
		err = errors.Join(err, results.Delete(resultsKey(h)), commits.Delete(seenCommitKey(h)))
	}
	// Commits are deleted first, because the next batch starts at the first remaining result.
	return next <= last, errors.Join(err, commits.Write(), results.Write())
}
