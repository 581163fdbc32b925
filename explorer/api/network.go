package api

import (
	"context"
	"net/http"
	"strings"

	"github.com/danielgtaylor/huma/v2"

	"github.com/tallystick/tallystick/explorer/query"
)

// server.network registers the status, statistics and search operations.
func (s *server) network(a huma.API) {
	read(a, s, huma.Operation{OperationID: "getStatus", Path: "/status", Tags: []string{"Network"}, Summary: "Get the index status",
		Description: "The `behind` field is true if the index lags enough to warn users. If the `differences` field is above 0, the index disagrees with a proof of the node's state."}, s.status)
	read(a, s, huma.Operation{OperationID: "getTotals", Path: "/totals", Tags: []string{"Network"}, Summary: "Get network totals"}, s.totals)
	read(a, s, huma.Operation{OperationID: "getStatistics", Path: "/statistics", Tags: []string{"Network"}, Summary: "Get network statistics over time",
		Description: "Returns transaction and transfer counts, block intervals and block sizes for each period that contains a block. The result is limited to the newest 2,000 periods."}, s.statistics)
	read(a, s, huma.Operation{OperationID: "listDifferences", Path: "/differences", Tags: []string{"Network"}, Summary: "List differences between the index and the node's proven state"}, s.differences)
	read(a, s, huma.Operation{OperationID: "search", Path: "/search", Tags: []string{"Network"}, Summary: "Search the ledger, best match first",
		Description: "Searches by payment ID, height, hash, address, asset symbol or name, member name, reference, memo word, amount, date, or proposal number or text. A hash or address can be complete, a prefix or shortened (0x1a5b…5bdc), and can be part of pasted text. To list every payment whose reference starts with a text, use `/payments?reference=`."}, s.search)
}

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
	from, to, err := in.times()
	if err != nil {
		return nil, err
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

// MaxQueryBytes limits the length of a search query.
const MaxQueryBytes = 256

// CleanQuery removes NUL bytes, invalid UTF-8 and surrounding space from a search query. It reports whether the
// cleaned query is neither empty nor too long.
func CleanQuery(text string) (string, bool) {
	clean := strings.TrimSpace(strings.ReplaceAll(strings.ToValidUTF8(text, ""), "\x00", ""))
	return clean, clean != "" && len(clean) <= MaxQueryBytes
}

func (s *server) search(ctx context.Context, in *struct {
	Q     string `query:"q" required:"true" minLength:"1" maxLength:"256" example:"USD" doc:"The search text"`
	Limit int    `query:"limit" minimum:"1" maximum:"50" default:"20" doc:"The maximum number of results"`
}) (*response[hits], error) {
	text, ok := CleanQuery(in.Q)
	if !ok {
		return nil, invalidParam("q", nil, "must contain 1 to 256 bytes of text")
	}
	found, err := s.q.Search(ctx, text, in.Limit)
	if err != nil {
		return nil, err
	}
	return current(&hits{Query: text, Items: append([]query.Hit{}, found.Items...), More: found.More}, nil)
}

// describeEvents documents the event stream, which huma cannot derive from a handler.
func describeEvents(o *huma.OpenAPI) {
	o.AddOperation(&huma.Operation{
		OperationID: "followEvents", Method: http.MethodGet, Path: Prefix + "/events", Tags: []string{"Network"},
		Summary: "Stream live updates as server-sent events",
		Description: "A `block` event is sent for each block, with the height as its ID and {block, transactions, more} as its data. " +
			"The event has up to ten transactions, or fewer if several blocks arrive together; the `more` field counts the omitted transactions. " +
			"For an API key that is bound to accounts, the data is {block: {height, time}, payments}, with all of the key's payments in the block, " +
			"and a block without such payments can be skipped. " +
			"A `status` event is sent when the index falls behind, catches up or finds a difference. " +
			"A `reset` event means that more than 1,000 blocks were skipped, so reload your lists. " +
			"To resume a stream, send the last ID in Last-Event-ID, as browsers do automatically.",
		Parameters: []*huma.Param{
			{Name: "Last-Event-ID", In: "header", Description: "The ID of the last event received", Schema: &huma.Schema{Type: huma.TypeString, Pattern: "^[0-9]{1,16}$"}},
			{Name: "after", In: "query", Description: "An alternative to Last-Event-ID, for clients that cannot send the header", Schema: &huma.Schema{Type: huma.TypeString, Pattern: "^[0-9]{1,16}$"}},
		},
		Responses: map[string]*huma.Response{
			"200": {Description: "The stream", Content: map[string]*huma.MediaType{"text/event-stream": {Schema: &huma.Schema{Type: huma.TypeString}}}},
			"422": problemResponse("Last-Event-ID is not a height"),
			"429": problemResponse("Too many streams are open"),
		},
	})
}

const description = "A read-only API over an index of the ledger's committed blocks; submit transactions to a node's JSON-RPC API. " +
	"Amounts are decimal strings in the asset's smallest unit, accompanied by the asset's decimals. Times are Unix seconds, and addresses use EIP-55. " +
	"Lists are paginated: pass each response's `next` field as the `cursor` parameter of the following request, until `next` is null. " +
	"The Tally-Height header and the asOf field state the last block that a response reflects; all pages of a list of " +
	"balances or payments reflect the same block. A request for a past time that the index has not reached returns 503. " +
	"A 404 does not prove that a payment failed."

var tags = []*huma.Tag{
	{Name: "Network", Description: "Status, statistics, search and live updates"},
	{Name: "Payments", Description: "Single payments, and filtered lists with counts and sums"},
	{Name: "Blocks", Description: "Committed blocks"},
	{Name: "Transactions", Description: "Transactions, receipts and proofs"},
	{Name: "Movements", Description: "Transfers and other balance changes"},
	{Name: "Accounts", Description: "Current and past balances, statements and keys"},
	{Name: "Assets", Description: "Supply, holders and activity"},
	{Name: "Holds", Description: "Amounts reserved for a payee"},
	{Name: "Allowances", Description: "Limited rights to pay, issue or admit accounts for another account"},
	{Name: "Members", Description: "The organisations that run the network"},
	{Name: "Validators", Description: "Voting power and uptime"},
	{Name: "Proposals", Description: "Governance proposals, votes and parameters"},
}
