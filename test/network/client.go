package network

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"time"

	"github.com/tallystick/tallystick/rpc/wire"
)

// Client is a JSON-RPC client for one validator that returns raw results. It is safe for concurrent use.
type Client struct {
	url  string
	http *http.Client
}

// newClient returns a client for an address. If dial is nil, it uses the default dialer.
func newClient(address string, dial func(ctx context.Context, network, address string) (net.Conn, error)) *Client {
	return &Client{url: "http://" + address, http: &http.Client{
		Timeout:   time.Minute, // callers that need longer retry
		Transport: &http.Transport{MaxIdleConnsPerHost: 64, DialContext: dial},
	}}
}

// RPCError is a JSON-RPC error response.
type RPCError struct {
	Code    int             `json:"code"`
	Message string          `json:"message"`
	Data    json.RawMessage `json:"data"`
}

// Error implements error.
func (e *RPCError) Error() string { return fmt.Sprintf("%s (%d) %s", e.Message, e.Code, e.Data) }

// Question is a JSON-RPC method and its parameters.
type Question struct {
	Method string
	Params []any
}

// Ask returns a Question.
func Ask(method string, params ...any) Question { return Question{method, params} }

// String returns a canonical form of the call.
func (q Question) String() string {
	params, err := json.Marshal(q.Params)
	if err != nil {
		panic("network: cannot encode the parameters: " + err.Error())
	}
	return q.Method + string(params)
}

type request struct {
	Version string `json:"jsonrpc"`
	ID      int    `json:"id"`
	Method  string `json:"method"`
	Params  []any  `json:"params"`
}

type response struct {
	ID     int             `json:"id"`
	Result json.RawMessage `json:"result"`
	Error  *RPCError       `json:"error"`
}

// Call makes one call. It returns an *RPCError for an error response, and another error if the validator
// is unreachable.
func (c *Client) Call(ctx context.Context, q Question) (json.RawMessage, error) {
	var answer response
	if err := c.post(ctx, newRequest(0, q), &answer); err != nil {
		return nil, fmt.Errorf("%s: %w", q.Method, err)
	}
	if answer.Error != nil {
		return nil, fmt.Errorf("%s: %w", q.Method, answer.Error)
	}
	return answer.Result, nil
}

func newRequest(id int, q Question) request {
	params := q.Params
	if params == nil {
		params = []any{}
	}
	return request{"2.0", id, q.Method, params}
}

// batch is the number of calls per HTTP request.
const batch = 100

// CallAll makes calls in batches and returns their results in order. It stops at the first error.
func (c *Client) CallAll(ctx context.Context, questions []Question) ([]json.RawMessage, error) {
	results := make([]json.RawMessage, len(questions))
	for begin := 0; begin < len(questions); begin += batch {
		part := questions[begin:min(begin+batch, len(questions))]
		requests := make([]request, len(part))
		for i, q := range part {
			requests[i] = newRequest(begin+i, q)
		}
		var answers []response
		if err := c.post(ctx, requests, &answers); err != nil {
			return nil, err
		}
		if len(answers) != len(part) {
			return nil, fmt.Errorf("got %d responses to %d requests", len(answers), len(part))
		}
		for _, a := range answers {
			if a.ID < begin || a.ID >= begin+len(part) {
				return nil, fmt.Errorf("got a response with the unknown ID %d", a.ID)
			}
			if a.Error != nil {
				return nil, fmt.Errorf("%s: %w", questions[a.ID], a.Error)
			}
			results[a.ID] = a.Result
		}
	}
	return results, nil
}

func (c *Client) post(ctx context.Context, body, answer any) error {
	data, err := json.Marshal(body)
	if err != nil {
		return err
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, c.url, bytes.NewReader(data))
	if err != nil {
		return err
	}
	req.Header.Set("Content-Type", "application/json")
	res, err := c.http.Do(req)
	if err != nil {
		return err
	}
	defer res.Body.Close()
	got, err := io.ReadAll(res.Body)
	if err != nil {
		return err
	}
	if res.StatusCode != http.StatusOK {
		return fmt.Errorf("HTTP %s: %.200s", res.Status, got)
	}
	if err := json.Unmarshal(got, answer); err != nil {
		return fmt.Errorf("%w in %.200s", err, got)
	}
	return nil
}

// Read makes one call and decodes its result.
func (c *Client) Read(ctx context.Context, result any, q Question) error {
	raw, err := c.Call(ctx, q)
	if err != nil {
		return err
	}
	if err := json.Unmarshal(raw, result); err != nil {
		return fmt.Errorf("%s: %w in %.200s", q.Method, err, raw)
	}
	return nil
}

// Status calls ledger_status.
func (c *Client) Status(ctx context.Context) (s wire.Status, err error) {
	err = c.Read(ctx, &s, Ask("ledger_status"))
	return s, err
}

// get makes an HTTP GET request.
func (c *Client) get(url string) ([]byte, error) {
	res, err := c.http.Get(url)
	if err != nil {
		return nil, err
	}
	defer res.Body.Close()
	text, err := io.ReadAll(res.Body)
	if err == nil && res.StatusCode != http.StatusOK {
		err = fmt.Errorf("HTTP %s: %s", res.Status, text)
	}
	return text, err
}

// URL returns the address of the JSON-RPC server.
func (c *Client) URL() string { return c.url }

// Close closes idle connections.
func (c *Client) Close() { c.http.CloseIdleConnections() }
