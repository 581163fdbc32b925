package webhook

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"net/http"
	"net/url"
	"path/filepath"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"golang.org/x/sync/errgroup"

	"github.com/tallystick/tallystick/internal/atomicfile"
	"github.com/tallystick/tallystick/internal/awake"
	"github.com/tallystick/tallystick/rpc/feed"
	"github.com/tallystick/tallystick/rpc/wire"
)

// Size limits.
const (
	maxNotices    = 500     // in one delivery
	maxBytes      = 1 << 20 // of one delivery, unless a single notice is larger
	maxReplyBytes = 64 << 10

	maxScanBlocks = 256 // blocks scanned before a non-empty delivery is sent
)

// timing holds the sender's timeouts and intervals. Tests shorten them.
type timing struct {
	timeout            time.Duration // for one request
	minRetry, maxRetry time.Duration // the retry delay doubles from minRetry to maxRetry
	idleSave           time.Duration // between cursor writes while no notices match
}

var defaultTiming = timing{timeout: 30 * time.Second, minRetry: time.Second, maxRetry: 5 * time.Minute, idleSave: 10 * time.Second}

// Options are a Sender's dependencies.
type Options struct {
	Dir       string // holds the cursor files; created if missing
	NetworkID string
	ChainID   uint64
	NodeID    string
	Feed      *feed.Feed
	Logger    *slog.Logger
	Metrics   prometheus.Registerer // optional

	CatchingUp func() bool // reports whether the network may have blocks that Feed lacks
}

// Sender sends the deliveries of all configured webhooks.
type Sender struct {
	options    Options
	timing     timing
	client     *http.Client
	hooks      []*hookSender
	attempts   *prometheus.CounterVec // by webhook and outcome
	stuckGauge *prometheus.GaugeVec   // StuckMetric
}

// hookSender runs one webhook. Its goroutine owns all non-atomic fields.
type hookSender struct {
	Hook
	*Sender
	file     cursorFile
	acked    wire.Cursor   // the last acknowledged cursor, as stored in file
	loaded   passedBlock   // the block in file at startup
	isNew    bool          // file had no usable cursor at startup
	rejected *rejectedFrom // from file; nil if it has none
	height   atomic.Uint64 // of acked
	scanned  atomic.Uint64 // the last block after which nothing was left to deliver
	items    []feed.Item   // the current block's unsent notices
	end      wire.Cursor   // the end of the current block
	log      *slog.Logger
	limit    sizeLimit
	failures int    // consecutive failed attempts
	stuck    string // the reason published in StuckMetric, or empty
}

// New loads each webhook's cursor.
func New(hooks []Hook, o Options) (*Sender, error) {
	s := &Sender{options: o, timing: defaultTiming}
	s.client = &http.Client{
		Transport: &http.Transport{
			Proxy: http.ProxyFromEnvironment, ForceAttemptHTTP2: true, MaxIdleConnsPerHost: 1,
			IdleConnTimeout: time.Minute, TLSHandshakeTimeout: 10 * time.Second, MaxResponseHeaderBytes: maxReplyBytes,
		},
		// Redirects are not followed, because the operator approved only the configured URL.
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
	if err := atomicfile.MkdirAll(o.Dir, 0o700); err != nil {
		return nil, fmt.Errorf("webhooks: %w", err)
	}
	_ = atomicfile.RemoveTemporary(o.Dir) // only the node writes here; a leftover is harmless
	for _, h := range hooks {
		w := &hookSender{Hook: h, Sender: s, file: s.cursorFile(h.Name), log: o.Logger.With("webhook", h.Name), limit: sizeLimit{bytes: maxBytes}}
		if err := w.loadCursor(); err != nil {
			return nil, err
		}
		s.hooks = append(s.hooks, w)
	}
	s.registerMetrics(o.Metrics)
	return s, nil
}

func (s *Sender) cursorFile(name string) cursorFile {
	return cursorFile{filepath.Join(s.options.Dir, name+cursorExtension), s.options.NetworkID}
}

// Needs returns, by webhook name, the highest block that the webhook no longer needs.
func (s *Sender) Needs() map[string]uint64 {
	needs := map[string]uint64{}
	for _, w := range s.hooks {
		needs[w.Name] = max(w.height.Load(), 1) - 1 // the cursor may be in the middle of its block
	}
	return needs
}

// Run sends deliveries until ctx ends. It returns an error only if it cannot read the chain or write a
// cursor.
func (s *Sender) Run(ctx context.Context) error {
	defer s.client.CloseIdleConnections()
	group, ctx := errgroup.WithContext(ctx)
	for _, w := range s.hooks {
		group.Go(func() error {
			err := w.run(ctx)
			if w.reportGap(err) || ctx.Err() != nil {
				return nil
			}
			return fmt.Errorf("webhook %s: %w", w.Name, err)
		})
	}
	return group.Wait()
}

// reportGap reports a webhook that has stopped because continuing would skip notices, and returns false for any other
// error. The other webhooks keep running.
func (w *hookSender) reportGap(err error) bool {
	var reason, message string
	switch start, hasNoStart := errors.AsType[*startError](err); {
	case hasNoStart:
		reason = StuckPruned
		message = "the webhook has stopped because it could skip notices; " + start.remedy + ", then restart the node"
	case errors.Is(err, feed.ErrNotKept):
		reason = StuckPruned
		message = "the webhook has stopped because the blocks after its cursor are not retained; " +
			"fetch the missed notices from another node, then advance the cursor file and restart the node"
	case errors.Is(err, errHistoryChanged):
		reason = StuckHistoryChanged
		message = "the webhook has stopped because a recovery replaced blocks before its cursor; " +
			"rewind the receiver and the cursor file to the first lost block, then restart the node"
	default:
		return false
	}
	w.setStuck(reason)
	w.log.Error(message, "err", err, "file", w.file.path)
	return true
}

// run sends to one webhook until ctx ends, or something fails.
func (w *hookSender) run(ctx context.Context) error {
	if w.isNew {
		if err := w.storeStart(ctx); err != nil {
			w.height.Store(0) // delays pruning, because the first block that the receiver needs is unknown
			return err
		}
	}
	if err := w.checkHistory(ctx); err != nil {
		return err
	}
	reader := w.options.Feed.ReadNotices(&w.Filter, w.acked)
	if w.Blocks {
		reader = w.options.Feed.ReadHeads((*feed.Block).Whole, w.acked)
	}
	w.end = w.acked
	written := time.Now()
	for {
		d, err := w.next(ctx, reader)
		if err != nil {
			return err
		}
		switch {
		case len(d.notices) > 0:
			err = w.deliver(ctx, d)
		case time.Since(written) >= w.timing.idleSave:
			err = w.advance(d.upTo)
		default:
			w.scanned.Store(d.upTo.Height)
			continue
		}
		if err != nil {
			return err
		}
		written = time.Now()
	}
}

// advance durably moves the cursor.
func (w *hookSender) advance(to wire.Cursor) error {
	block, err := w.blockOf(to)
	if err != nil {
		return err
	}
	if err := w.file.write(to, block); err != nil {
		return err
	}
	w.acked = to
	w.height.Store(to.Height)
	return nil
}

// next collects the available notices, up to the delivery limits. It waits for a new block if necessary,
// and returns an empty delivery if that block has no matching notices.
func (w *hookSender) next(ctx context.Context, reader *feed.Reader) (*delivery, error) {
	d := &delivery{after: w.acked, upTo: w.acked}
	for searched := 0; d.hasCapacity(); {
		if len(w.items) == 0 {
			d.upTo = w.end
			if len(d.notices) > 0 && (reader.Behind() == 0 || searched >= maxScanBlocks) {
				return d, nil
			}
			searched++
			var err error
			if w.items, w.end, err = reader.Next(ctx); err != nil {
				return nil, err
			}
			if len(w.items) == 0 && len(d.notices) == 0 {
				d.upTo = w.end
				return d, nil
			}
			continue
		}
		text, err := w.items[0].JSON()
		if err != nil {
			return nil, err
		}
		if !d.add(text, w.items[0].Cursor) {
			return d, nil
		}
		d.upTo = w.items[0].Cursor
		if w.items = w.items[1:]; len(w.items) == 0 {
			d.upTo = w.end
		}
	}
	return d, nil
}

// deliver sends d in parts that fit the size limit, until all are accepted or ctx ends.
func (w *hookSender) deliver(ctx context.Context, d *delivery) error {
	for d != nil {
		part, rest := d.split(w.limit.bytes)
		body, err := json.Marshal(payload{part.id(), w.Name, w.options.NetworkID, w.options.ChainID, part.upTo, part.notices})
		if err != nil {
			return err
		}
		retryAfter, err := w.post(ctx, part, body)
		if err != nil && ctx.Err() != nil { // an accepted part is recorded even during shutdown
			return ctx.Err()
		}
		if err != nil {
			pause := w.recordFailure(part, len(body), err)
			if !awake.Sleep(ctx, min(max(pause, retryAfter), w.timing.maxRetry)) {
				return ctx.Err()
			}
			continue
		}
		w.recordSuccess()
		// The receiver has accepted this part. If the node crashes before saving the cursor, it resends the part.
		if err := w.advance(part.upTo); err != nil {
			return err
		}
		d = rest
	}
	return nil
}

func (w *hookSender) recordSuccess() {
	w.attempts.WithLabelValues(w.Name, "taken").Inc()
	if w.failures > 0 {
		w.log.Info("webhook deliveries have resumed", "failures", w.failures)
	}
	w.failures = 0
	w.setStuck("")
	w.limit.recordSuccess()
}

// recordFailure adapts the size limit, reports the failure, and returns the retry delay.
func (w *hookSender) recordFailure(d *delivery, bodyBytes int, err error) time.Duration {
	w.attempts.WithLabelValues(w.Name, "failed").Inc()
	tooLarge := hasStatus(err, http.StatusRequestEntityTooLarge)
	if tooLarge && w.limit.shrink(d) {
		return 0 // the receiver is healthy, and the next request is smaller
	}
	w.failures++
	if isTimeout(err) || w.failures >= shrinkAfter {
		w.limit.shrink(d)
	}
	message, wasStuck := "webhook delivery failed; retrying with backoff", w.stuck
	if tooLarge {
		message = "webhook receiver rejects a single notice as too large; raise its request size limit"
		w.setStuck(StuckTooLarge)
	} else if w.failures >= stuckAfter {
		w.setStuck(StuckFailing)
	}
	if w.stuck != wasStuck || w.failures&(w.failures-1) == 0 { // the 1st, 2nd, 4th, … failure
		w.log.Warn(message, "err", err, "delivery", d.id(), "bytes", bodyBytes, "failures", w.failures)
	}
	const maxDoublings = 16 // prevents overflow
	pause := min(w.timing.minRetry<<min(w.failures-1, maxDoublings), w.timing.maxRetry)
	return pause/2 + rand.N(pause)
}

// post makes one delivery attempt, and returns the response's Retry-After delay, if any.
func (w *hookSender) post(ctx context.Context, d *delivery, body []byte) (after time.Duration, err error) {
	ctx, cancel := context.WithTimeout(ctx, w.timing.timeout)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, w.URL, bytes.NewReader(body))
	if err != nil {
		return 0, err
	}
	request.Header.Set("Content-Type", "application/json")
	request.Header.Set("User-Agent", "tallystick")
	request.Header.Set(HeaderDelivery, d.id())
	request.Header.Set(HeaderSignature, Sign(w.Secret, body, time.Now()))
	response, err := w.client.Do(request)
	if err != nil {
		if urlErr, ok := errors.AsType[*url.Error](err); ok {
			err = urlErr.Err // omit the URL, which may contain a secret
		}
		return 0, err
	}
	defer response.Body.Close()
	// Drain the body so that the connection can be reused.
	_, _ = io.CopyN(io.Discard, response.Body, maxReplyBytes)
	if response.StatusCode/100 == 2 {
		return 0, nil
	}
	return parseRetryAfter(response.Header.Get("Retry-After"), time.Now()), statusError{response.StatusCode, response.Status}
}

// parseRetryAfter returns the delay that a Retry-After header gives in seconds or as a date, or 0 if it gives none.
func parseRetryAfter(header string, now time.Time) time.Duration {
	if date, err := http.ParseTime(header); err == nil {
		return max(date.Sub(now), 0)
	}
	seconds, _ := strconv.ParseUint(header, 10, 32) // 0 if invalid, and the maximum if out of range
	return time.Duration(seconds) * time.Second
}
