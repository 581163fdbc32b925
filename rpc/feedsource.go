package rpc

import (
	"slices"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/feed"
	"github.com/tallystick/tallystick/rpc/native"
	"github.com/tallystick/tallystick/rpc/wire"
)

// feedSource adapts a Backend to feed.Source.
type feedSource struct{ Backend }

func (s feedSource) Segment(height ledger.Height, first int) (*feed.BlockResults, error) {
	if height == 0 {
		return s.BlockResults(0)
	}
	summary, err := s.Summary(height)
	if err != nil || summary == nil {
		return nil, err
	}
	out := &feed.BlockResults{
		Height: height, Hash: summary.Hash, Time: ledger.UnixTime(summary.Time), Before: min(max(first, 0), summary.Count),
	}
	if first <= 0 {
		own, err := s.ResultsAt(ledger.FirstPlace(height))
		if err != nil {
			return nil, err
		}
		if own != nil {
			out.Events = own.Events
		}
	}
	if first == feed.Head {
		out.StoredBytes = int(summary.SizeBytes)
	} else if size := len(out.Events); out.Before < summary.Count {
		err = s.ScanReceipts(height, out.Before, summary.Count, func(r *wire.Receipt) bool {
			kept := *r
			kept.Events = slices.Clone(r.Events)
			out.Receipts, size = append(out.Receipts, &kept), size+1+len(r.Events)
			return size < feed.SegmentEvents
		})
	}
	out.After = summary.Count - out.Before - len(out.Receipts)
	return out, err
}

func (s feedSource) Member(height ledger.Height, account crypto.Address) (crypto.Address, error) {
	view, err := s.View(height)
	if err != nil {
		return crypto.Address{}, err
	}
	return view.Member(account)
}

// Seek implements feed.Source using the most selective filter condition that
// the history index supports.
func (s feedSource) Seek(f *feed.Filter, from ledger.Height) (ledger.Height, error) {
	subject, ok := f.Subject()
	if !ok {
		return from, nil
	}
	top := s.Height()
	q := native.PlaceQuery{
		Account: subject.Account, Asset: subject.Asset, Reference: subject.Reference,
		From: ledger.FirstPlace(from), To: ledger.LastPlace(top), Limit: 1,
	}
	places, err := s.Places(q)
	if err != nil || len(places) == 0 {
		return top + 1, err
	}
	return places[0].Height, nil
}
