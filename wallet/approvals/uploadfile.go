package approvals

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/explorer/api"
	"github.com/tallystick/tallystick/internal/csvfile"
	"github.com/tallystick/tallystick/internal/textfile"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/wallet/payfile"
	"github.com/tallystick/tallystick/wallet/payrun"
)

const (
	uploadPath     = "/upload"
	maxUploadBytes = 4 << 20
	uploadsPerKey  = 4
	// A page shows, and a draft stores, at most maxMessages messages about a file, of maxMessageLength characters each.
	maxMessages, maxMessageLength = 50, 1000
)

const useTallyPay = "split the file, or ask the service's operator to pay it with `tally pay`"

var errUploadTooLarge = reject(http.StatusRequestEntityTooLarge, "the file is larger than %d MiB: %s", maxUploadBytes>>20, useTallyPay)

// MaxUploadBytes lets the form refuse a large file without sending it.
func (*page) MaxUploadBytes() int { return maxUploadBytes }

// awaitUploadSlot limits the uploads in memory. Each API key has separate slots, so that a slow sender delays only the
// users of its own key, until the server's read timeout.
func (s *Service) awaitUploadSlot(ctx context.Context) (release func(), err error) {
	stored, _ := s.store.uploadSlots.LoadOrStore(keyOf(ctx).Name, make(chan struct{}, uploadsPerKey))
	slots := stored.(chan struct{})
	ctx, cancel := context.WithTimeout(ctx, nodeTimeout)
	defer cancel()
	select {
	case slots <- struct{}{}:
		return func() { <-slots }, nil
	case <-ctx.Done():
		return nil, reject(http.StatusServiceUnavailable, "the service is busy with %d other uploads: upload the file again in a minute", uploadsPerKey)
	}
}

// parseUpload reads the upload form into memory.
func parseUpload(w http.ResponseWriter, r *http.Request) error {
	const limit = maxUploadBytes + maxFormBytes
	if r.ContentLength > limit {
		return errUploadTooLarge
	}
	r.Body = http.MaxBytesReader(w, r.Body, limit)
	err := r.ParseMultipartForm(limit)
	if _, tooLarge := errors.AsType[*http.MaxBytesError](err); tooLarge {
		return errUploadTooLarge
	} else if err != nil {
		return reject(http.StatusBadRequest, "the upload is malformed or incomplete")
	}
	size := 0
	for _, values := range r.PostForm {
		for _, value := range values {
			size += len(value)
		}
	}
	if size > maxFormBytes {
		return reject(http.StatusBadRequest, "the form's fields are too long")
	}
	return nil
}

// paymentFile is an uploaded file that has passed the checks which need no earlier payments.
type paymentFile struct {
	upload
	plan      payrun.Plan
	texts     payrun.Texts // of the plan
	confirmed bool         // the clerk has given its totals
}

// readUpload reads and checks the uploaded file, as `tally pay` does.
func (p *page) readUpload() (*paymentFile, error) {
	o, totals, err := p.uploadOptions()
	if err != nil {
		return nil, err
	}
	source, header, err := p.Request.FormFile("file")
	if err != nil {
		return nil, reject(http.StatusBadRequest, "choose a file")
	}
	defer source.Close()
	if header.Size > maxUploadBytes {
		return nil, errUploadTooLarge
	}
	ctx := p.Request.Context()
	file, err := payrun.ReadFile(ctx, p.Node, o, func(o payfile.Options) (*payfile.File, error) {
		return payfile.ReadFrom(source, header.Size, o)
	})
	if errors.Is(err, csvfile.ErrTooManyRows) {
		return nil, reject(http.StatusUnprocessableEntity, "the file has more than %d rows, which is the limit of a draft: %s", o.RowLimit, useTallyPay)
	} else if err != nil {
		return nil, unreadable(err)
	}
	plan := payrun.Plan{Payer: o.Payer, Rows: file.Rows, Message: file.Message, Atomic: true}
	problems := file.Problems
	if len(problems) == 0 {
		if problems, err = payrun.Questions(ctx, p.Node, o.Payer, file, totals); err != nil {
			return nil, unreadable(err)
		}
	}
	if len(totals) == 0 {
		repeated, err := plan.RepeatedRows(ctx, p.Node)
		if err != nil {
			return nil, unreadable(err)
		}
		for _, r := range repeated {
			problem := r.Problem(plan.Rows)
			problem.Cause += "; if every repeated row is due, enter the total from your books in --expect-total"
			problems = append(problems, problem)
		}
	} else if len(problems) == 0 { // otherwise rows may be missing from the totals
		if problems, err = payrun.CheckTotals(ctx, p.Node, plan, totals); err != nil {
			return nil, unreadable(err)
		}
	}
	if problems = append(problems, file.Doubts...); len(problems) > 0 {
		return nil, p.rejectFile(problems)
	}
	return &paymentFile{upload{fmt.Sprintf("%.200s", header.Filename), file.Notes}, plan, plan.Texts(), len(totals) > 0}, nil
}

// uploadOptions reads the form's fields that correspond to the flags of `tally pay`.
func (p *page) uploadOptions() (o payfile.Options, totals payfile.ExpectedTotals, err error) {
	o = payfile.Options{Book: p.Book, DecimalMark: p.field("mark"), Today: p.clerksTime(), RowLimit: ledger.MaxLegs}
	o.Columns.Flag, o.Require.Flag = "--column", "--require"
	if o.Payer, err = crypto.ParseAddress(p.field("payer")); err != nil || !p.owns(o.Payer) {
		return o, nil, reject(http.StatusBadRequest, "choose one of this service's accounts as the payer")
	}
	for name := range strings.FieldsSeq(p.field("asset") + " " + p.field("others")) {
		switch asset := p.findAsset(name); {
		case asset == nil && p.loadError == nil:
			return o, nil, reject(http.StatusBadRequest, "the network has no asset %.64q", name)
		case asset != nil && !slices.Contains(o.Assets, asset.Symbol):
			o.Assets = append(o.Assets, asset.Symbol)
		}
	}
	addTotal := func(line string) error {
		total, err := ungroupedTotal(line)
		if err != nil {
			return err
		}
		return totals.Set(total)
	}
	for _, field := range []struct {
		name, label string
		set         func(string) error
	}{
		{"totals", "Expected total", addTotal}, {"encoding", "Encoding", o.Encoding.Set},
		{"columns", "Columns", o.Columns.Set}, {"require", "Required values", o.Require.Set},
	} {
		for line := range strings.Lines(p.field(field.name)) {
			if line = strings.TrimSpace(line); line == "" {
				continue
			}
			if err := field.set(line); err != nil {
				return o, nil, reject(http.StatusBadRequest, "“%s”, %.100q: %v", field.label, line, err)
			}
		}
	}
	return o, totals, p.loadError
}

// clerksTime returns the current time in the zone that the clerk's browser has reported, or else in the service's zone.
func (p *page) clerksTime() time.Time {
	zone, err := api.ParseZone(p.field("zone"))
	if err != nil || p.field("zone") == "" {
		return time.Now()
	}
	return zone.At(uint64(time.Now().Unix()))
}

// unreadable explains why a file cannot be read or checked as a whole.
func unreadable(err error) error {
	if _, fromNode := errors.AsType[*client.Error](err); fromNode {
		return err
	}
	message := err.Error()
	if errors.Is(err, csvfile.ErrOtherEncoding) {
		message += "; clear --encoding if the whole file is UTF-8, and otherwise export it again in one encoding"
	} else if errors.Is(err, textfile.ErrEncoding) { // its own remedy, saving the file again, is unsafe for payments
		message = strings.Replace(message, textfile.ErrEncoding.Error(), "the text is not valid UTF-8", 1) +
			"; enter the encoding of the export in --encoding, such as windows-1252, and do not convert the file in a spreadsheet"
	}
	return reject(http.StatusUnprocessableEntity, "the file was not accepted: %s", forClerks([]string{message})[0])
}

// rejectFile lists a file's problems on the page, and returns their summary.
func (p *page) rejectFile(problems []csvfile.Problem) error {
	csvfile.SortProblems(problems)
	var messages []string
	for _, problem := range problems {
		messages = append(messages, problem.String())
	}
	p.Problems = forClerks(messages)
	return reject(http.StatusUnprocessableEntity, "the draft was not created, because the file has the problems below")
}

// forClerks limits messages about a file, and rewords them.
func forClerks(messages []string) (shown []string) {
	for _, message := range messages[:min(len(messages), maxMessages)] {
		shown = append(shown, fmt.Sprintf("%.*s", maxMessageLength, inFormTerms(message)))
	}
	if more := len(messages) - len(shown); more > 0 {
		shown = append(shown, fmt.Sprintf("and %d more", more))
	}
	return shown
}
