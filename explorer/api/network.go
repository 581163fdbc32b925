package api

import (
	"context"
	"errors"
	"strings"

	"github.com/danielgtaylor/huma/v2"

	"github.com/tallystick/tallystick/explorer/query"
)

func (s *server) status(ctx context.Context, _ *struct{}) (*response[query.Status], error) {
	return current(s.q.Status(ctx))
}

func (s *server) totals(ctx context.Context, _ *struct{}) (*response[query.Totals], error) {
	return current(s.q.Totals(ctx))
}

// The statistics list is not paginated, because query.MaxBuckets bounds its length.
type statistics struct {
	query.Stamp
	Period string            `json:"period"`
	Items  []query.Statistic `json:"items"`
}

func (s *server) statistics(ctx context.Context, in *struct {
	PeriodParams
	Period string `query:"period" enum:"minute,hour,day" default:"hour" doc:"The length of each period"`
}) (*response[statistics], error) {
	p := s.parser(ctx)
	from, to := in.times(p)
	if p.err != nil {
		return nil, p.err
	}
	list, err := s.q.Statistics(ctx, query.StatisticsFilter{Period: in.Period, From: from, To: to})
	return current(&statistics{Period: in.Period, Items: list}, err)
}

func (s *server) differences(ctx context.Context, in *struct{ PageParams }) (*response[query.List[query.Difference]], error) {
	return current(s.q.Differences(ctx, in.page()))
}

// hits are search results.
type hits struct {
	query.Stamp
	Query string      `json:"query"`
	Items []query.Hit `json:"items"`
	More  bool        `json:"more"` // there are more results
}

// CleanQuery removes NUL bytes, invalid UTF-8 and surrounding space from a search query. It fails if the cleaned
// query is empty or too long.
func CleanQuery(text string) (string, error) {
	clean := strings.TrimSpace(strings.ReplaceAll(strings.ToValidUTF8(text, ""), "\x00", ""))
	if clean == "" || len(clean) > 256 {
		return "", errors.New("must contain 1 to 256 bytes of text")
	}
	return clean, nil
}

func (s *server) search(ctx context.Context, in *struct {
	Q     string `query:"q" required:"true" minLength:"1" maxLength:"256" example:"USD" doc:"The search text"`
	Limit int    `query:"limit" minimum:"1" maximum:"50" default:"20" doc:"The maximum number of results"`
}) (*response[hits], error) {
	text, err := CleanQuery(in.Q)
	if err != nil {
		return nil, invalidParam("q", nil, err.Error())
	}
	found, err := s.q.Search(ctx, text, in.Limit)
	if err != nil {
		return nil, err
	}
	return current(&hits{Query: text, Items: append([]query.Hit{}, found.Items...), More: found.More}, nil)
}

// describeEvents documents the event stream, which huma cannot derive from a handler.
func describeEvents(a huma.API, _ *server, op huma.Operation) {
	op.Description = "A `block` event is sent for each block, with the height as its ID and {block, transactions, more} as its data. " +
		"The event has up to ten transactions, or fewer if several blocks arrive together; the `more` field counts the omitted transactions. " +
		"With `account` or an API key that is bound to accounts, the data is {block: {height, time}, payments}, with all of their payments in the block, " +
		"and a block without such payments can be skipped. " +
		"A `status` event is sent when the index falls behind, catches up or finds a difference. " +
		"A `reset` event means that more than 1,000 blocks were skipped, so reload your lists. " +
		"To resume a stream, send the last ID in Last-Event-ID, as browsers do automatically."
	op.Parameters = []*huma.Param{
		{
			Name:        "Last-Event-ID",
			In:          "header",
			Description: "The ID of the last event received",
			Schema:      &huma.Schema{Type: huma.TypeString, Pattern: "^[0-9]{1,16}$"},
		},
		{
			Name:        "after",
			In:          "query",
			Description: "An alternative to Last-Event-ID, for clients that cannot send the header",
			Schema:      &huma.Schema{Type: huma.TypeString, Pattern: "^[0-9]{1,16}$"},
		},
		{
			Name:        "account",
			In:          "query",
			Description: "Only payments from or to this account",
			Schema:      &huma.Schema{Type: huma.TypeString, Pattern: "^0x[0-9a-fA-F]{40}$"},
		},
		{Name: "notify", In: "query", Schema: &huma.Schema{Type: huma.TypeBoolean},
			Description: "With `account` or a bound key, send only {height, changed}. `changed` is true if funds may have moved since the previous event"},
	}
	op.Responses = fileResponse("The stream", "text/event-stream")
	op.Responses["422"] = problemResponse("Last-Event-ID is not a height, or a parameter is invalid")
	op.Responses["429"] = problemResponse("Too many streams are open")
	a.OpenAPI().AddOperation(&op)
}

const description = "A read-only API over an index of the ledger's committed blocks; submit transactions to a node's JSON-RPC API. " +
	"Amounts are decimal strings in the asset's smallest unit, accompanied by the asset's decimals. Times are Unix seconds, and addresses use EIP-55. " +
	"Later releases can add fields to any response. Required fields are always present, unless the `fields` parameter omits them. " +
	"Lists are paginated: repeat the request with each response's `next` field as the `cursor` parameter, until `next` is null. " +
	"The Tally-Height header and the asOf field state the last block that a response reflects; all pages of a list of " +
	"balances or payments reflect the same block. A request for a past time that the index has not reached returns 503. " +
	"A 404 does not prove that a payment failed."
