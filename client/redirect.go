package client

import (
	"fmt"
	"net/http"
	"regexp"
	"strings"
)

// ExplainRedirects wraps the transport of an http.Client that sends POST requests to a JSON API. The client still follows
// the redirects 307 and 308, which repeat the request. Any other redirect would turn the request into a GET, so it becomes an
// error that names the redirect. So does a target that is unreachable, is not the API, or lacks the credentials.
func ExplainRedirects(next http.RoundTripper) http.RoundTripper { return redirectTransport{next} }

type redirectTransport struct{ next http.RoundTripper }

func (t redirectTransport) RoundTrip(request *http.Request) (*http.Response, error) {
	response, err := t.next.RoundTrip(request)
	followed := request.Response // nil unless a redirect caused this request
	switch {
	case err != nil && followed != nil:
		return nil, &redirectError{text: describeRedirect(followed) + ", which is unreachable: " + reason(err), unreachable: err}
	case err != nil:
		return nil, err
	case isRedirect(response.StatusCode) && !repeatsRequest(response):
		err = &redirectError{text: describeRedirect(response)}
	case followed != nil && response.StatusCode == http.StatusUnauthorized && lostCredentials(request):
		err = &redirectError{text: describeRedirect(followed) + ", and credentials are not sent to another host"}
	case followed != nil && isWrongEndpoint(response):
		err = &redirectError{text: fmt.Sprintf("%s, which is not the API (HTTP status %d)", describeRedirect(followed), response.StatusCode)}
	default:
		return response, nil
	}
	response.Body.Close()
	return nil, err
}

// redirectError is a request's failure that a redirect has caused.
type redirectError struct {
	text        string
	unreachable error // why the target did not respond; nil if it did, or was not asked
}

func (e *redirectError) Error() string { return e.text }

func (e *redirectError) Unwrap() error { return e.unreachable }

const redirectHint = "use the URL of the node's JSON-RPC endpoint itself, or correct the proxy"

// at returns the error for a call to the node with the given URL.
func (e *redirectError) at(url string) *Error {
	failure := &Error{Name: NameAnswer, Message: fmt.Sprintf("node %s: %s", url, e.text), Node: url, Hint: redirectHint, cause: e}
	if e.unreachable != nil {
		failure.Name, failure.unsent = NameUnreachable, isDialError(e.unreachable)
	}
	return failure
}

// redirectedHandshake matches go-ethereum's error for a redirected WebSocket handshake, which does not expose the response.
var redirectedHandshake = regexp.MustCompile(`bad handshake \(HTTP status (30[12378])`)

// handshakeRedirect returns nil unless err is that error.
func handshakeRedirect(err error) *redirectError {
	match := redirectedHandshake.FindStringSubmatch(err.Error())
	if match == nil {
		return nil
	}
	return &redirectError{text: "the WebSocket handshake was redirected (HTTP status " + match[1] + ")"}
}

// describeRedirect names a redirect's status and target. Like withoutSecrets, it omits the target's path and query.
func describeRedirect(response *http.Response) string {
	text := fmt.Sprintf("the request was redirected (HTTP status %d)", response.StatusCode)
	target, err := response.Location()
	if err != nil {
		return text + " to an invalid URL"
	}
	text += " to " + withoutSecrets(target.String())
	if target.Path == response.Request.URL.Path+"/" && target.Path != "/" {
		text += " (the same path, ending in a slash)"
	}
	return text
}

func isRedirect(status int) bool { return status/100 == 3 }

func repeatsRequest(redirect *http.Response) bool {
	_, err := redirect.Location() // the http.Client's error would quote an invalid URL, including its secrets
	return err == nil && (redirect.StatusCode == http.StatusTemporaryRedirect || redirect.StatusCode == http.StatusPermanentRedirect)
}

// lostCredentials reports whether the http.Client has removed the first request's credentials from a redirected request.
func lostCredentials(request *http.Request) bool {
	first := request
	for first.Response != nil {
		first = first.Response.Request
	}
	return first.Header.Get("Authorization") != "" && request.Header.Get("Authorization") == ""
}

// isWrongEndpoint reports whether a response comes from something other than a JSON API, such as a sign-in page.
func isWrongEndpoint(response *http.Response) bool {
	contentType := response.Header.Get("Content-Type")
	switch response.StatusCode {
	case http.StatusOK:
		return strings.HasPrefix(contentType, "text/html")
	case http.StatusNotFound, http.StatusMethodNotAllowed:
		return !strings.Contains(contentType, "json")
	}
	return false
}
