package approvals

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"github.com/gofrs/flock"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/explorer/api"
	"github.com/tallystick/tallystick/explorer/signin"
	"github.com/tallystick/tallystick/explorer/web"
	"github.com/tallystick/tallystick/internal/atomicfile"
	"github.com/tallystick/tallystick/rpc/apikey"
	"github.com/tallystick/tallystick/rpc/ratelimit"
	"github.com/tallystick/tallystick/rpc/wire"
	"github.com/tallystick/tallystick/wallet/txfile"
)

const (
	maxConnections = 256
	maxFormBytes   = 8 << 10
)

// Run locks and reads the directory, calls ready, and then serves the pages and sends drafts until ctx ends. It returns
// an error if it cannot start, or if the listener or a write to the directory fails.
func (s *Service) Run(parent context.Context, listener net.Listener, ready func()) error {
	if s.KeysFile == "" && !isLoopback(listener.Addr().String()) {
		return fmt.Errorf("%s is not a loopback address, so the service needs --keys-file and --trusted-proxies", listener.Addr())
	}
	if err := atomicfile.MkdirAll(s.Dir, 0o700); err != nil {
		return err
	}
	lock := flock.New(filepath.Join(s.Dir, "lock"))
	defer lock.Close()
	if locked, err := lock.TryLock(); !locked {
		return fmt.Errorf("lock %s: %w", s.Dir, cmp.Or(err, errors.New("another approvals service is using this directory")))
	}
	ctx, stop := context.WithCancelCause(parent)
	defer stop(nil)
	s.store = &store{dir: s.Dir, stop: stop, drafts: map[crypto.Hash]draft{}}
	if err := s.rememberKeys(); err != nil {
		return err
	}
	if err := s.store.load(s.Node.Network()); err != nil {
		return err
	}
	pages := ratelimit.NewServer(s.handler(ctx), ratelimit.ServerOptions{Connections: maxConnections, Log: s.Log})
	finished := slices.DeleteFunc(s.store.list(), func(d draft) bool { return d.Outcome == "" })
	var verifier sync.WaitGroup
	defer verifier.Wait() // before the lock is released; ctx has ended by then
	verifier.Go(func() { s.verifyOutcomes(ctx, finished) })
	go func() { stop(pages.Serve(listener)) }()
	ready()
	s.send(ctx)
	if err := pages.Shutdown(context.Background()); parent.Err() != nil { // the timeouts limit the wait
		return err
	}
	return context.Cause(ctx)
}

// rememberKeys keeps a service behind a local proxy from opening to everyone if it loses its key file setting.
func (s *Service) rememberKeys() error {
	marker := apikey.MarkerFile(filepath.Join(s.Dir, "keys-required"))
	if s.KeysFile != "" {
		return marker.Set(true)
	}
	if marker.Exists() {
		return fmt.Errorf("%s has been served with API keys: pass --keys-file, or delete %s to turn them off", s.Dir, marker)
	}
	return nil
}

// isLoopback reports whether a host, with an optional port, always means this machine.
func isLoopback(hostPort string) bool {
	host := (&url.URL{Host: hostPort}).Hostname()
	address, _ := netip.ParseAddr(host)
	return address.IsLoopback() || host == "localhost"
}

// handler returns the routes behind the access checks. It follows the key file until ctx ends.
func (s *Service) handler(ctx context.Context) http.Handler {
	routes, origins := s.routes(), http.NewCrossOriginProtection()
	next := http.Handler(routes)
	var gate *signin.Gate // nil without keys
	if s.KeysFile != "" {
		gate, next = s.requireKeys(ctx, routes)
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		head := w.Header()
		head.Set("Content-Security-Policy", web.Policy)
		head.Set("X-Content-Type-Options", "nosniff")
		head.Set("Referrer-Policy", "same-origin") // with no-referrer, forms have "Origin: null"
		head.Set("Cross-Origin-Resource-Policy", "same-origin")
		head.Set("Cache-Control", "private, no-store")
		switch {
		// A page of another site can point its own host name at loopback (DNS rebinding), but cannot change Host.
		case s.KeysFile == "" && (!isLoopback(r.Host) || r.Header.Get("X-Forwarded-For")+r.Header.Get("Forwarded") != ""):
			api.Problem(w, http.StatusForbidden, "without --keys-file, the service accepts only direct requests to localhost or a loopback address")
		case origins.Check(r) != nil:
			if gate != nil {
				gate.RecordRefusal(r, "crossOrigin")
			}
			api.Problem(w, http.StatusForbidden, "the request came from another site, or a proxy has changed its Host header")
		default:
			next.ServeHTTP(w, r)
		}
	})
}

// requireKeys puts the routes behind the sign-in. It follows the key file until ctx ends.
func (s *Service) requireKeys(ctx context.Context, routes *http.ServeMux) (*signin.Gate, http.Handler) {
	networkID := s.Node.Network().ID
	gate := signin.New(signin.Options{
		Site: "approvals", NetworkID: networkID, KeysFile: s.KeysFile, Log: s.Log,
		AccessLog: s.AccessLog, Routes: routes, TrustedProxies: func() []netip.Prefix { return s.TrustedProxies },
	})
	go gate.Watch(ctx)
	return gate, reportLostForms(networkID, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		gate.RequireKey(w, r, strings.HasPrefix(r.URL.Path, api.Prefix+"/"), func(w http.ResponseWriter, r *http.Request, _ *apikey.Key) {
			ratelimit.Pin(r.Context())
			defer ratelimit.Unpin(r.Context())
			routes.ServeHTTP(w, r)
		})
	}))
}

func (s *Service) routes() *http.ServeMux {
	mux := http.NewServeMux()
	mux.Handle("GET /{$}", s.endpoint(apikey.Read, s.showList))
	mux.Handle("GET /drafts/{id}", s.endpoint(apikey.Read, s.showDraft))
	mux.Handle("GET /drafts/{id}/file", s.endpoint(apikey.Read, s.download))
	mux.Handle("GET /proposals", s.endpoint(apikey.Read, s.showProposals))
	// An approver's authority is the signature, so signing, declining, sending and starting a vote need no further scope.
	mux.Handle("POST /drafts/{id}/sign", s.endpoint(apikey.Read, s.action(s.sign)))
	mux.Handle("POST /votes", s.endpoint(apikey.Read, s.action(s.postVote)))
	mux.Handle("POST /drafts/{id}/decline", s.endpoint(apikey.Read, s.action(permitted(s.decline))))
	mux.Handle("POST /drafts/{id}/send", s.endpoint(apikey.Read, s.action(permitted(s.requestSend))))
	mux.Handle("POST "+DraftsPath, s.endpoint(apikey.Read, s.postFile))
	mux.Handle("/new", s.endpoint(apikey.Submit, s.paymentForm))
	mux.Handle(uploadPath, s.endpoint(apikey.Submit, s.uploadForm))
	mux.Handle("/keys", s.endpoint(apikey.Submit, s.keysForm))
	mux.Handle("/bank", s.endpoint(apikey.Submit, s.bankForm))
	mux.Handle("POST /drafts/{id}/withdraw", s.endpoint(apikey.Submit, s.action(permitted(s.withdraw))))
	mux.Handle("POST /drafts/{id}/cancel", s.endpoint(apikey.Submit, s.action(s.cancel)))
	mux.Handle("POST "+NoncesPath+"{account}", s.endpoint(apikey.Submit, s.postNonce))
	mux.Handle("GET /static/{name}", explorerFiles)
	mux.Handle("GET /assets/{name}", http.FileServerFS(embedded))
	mux.Handle("/", s.endpoint(apikey.Read, func(http.ResponseWriter, *http.Request) error {
		return reject(http.StatusNotFound, "there is no such page")
	}))
	return mux
}

// handler serves a request, or returns an error without writing a response.
type handler func(w http.ResponseWriter, r *http.Request) error

// endpoint checks the caller's key, limits the request's size and duration, and reports the handler's error.
func (s *Service) endpoint(scope apikey.Scopes, h handler) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		isAPI := strings.HasPrefix(r.URL.Path, api.Prefix+"/")
		var err error
		switch key := keyOf(r.Context()); {
		case key.Binding != nil || !key.Scopes.Has(scope):
			err = reject(http.StatusForbidden, "this needs an API key that has the %s scope and is not bound to a customer's accounts", scope)
		case isAPI:
			r.Body = http.MaxBytesReader(w, r.Body, txfile.MaxBytes)
		case r.URL.Path == uploadPath && r.Method == http.MethodPost:
			var release func()
			if release, err = s.awaitUploadSlot(r.Context()); err == nil {
				defer release()
				err = parseUpload(w, r)
			}
		default:
			if r.Body = http.MaxBytesReader(w, r.Body, maxFormBytes); r.ParseForm() != nil {
				err = reject(http.StatusBadRequest, "the form was too large or incomplete; go back, and try again")
			}
		}
		ctx, cancel := context.WithTimeout(r.Context(), nodeTimeout) // only now, because an upload can be slow
		defer cancel()
		if r = r.WithContext(ctx); err == nil {
			err = h(w, r)
		}
		if err != nil {
			s.report(w, r, err, isAPI)
		}
	}
}

// report writes a handler's error, in JSON or as a page.
func (s *Service) report(w http.ResponseWriter, r *http.Request, err error, isAPI bool) {
	switch refused, isRefusal := errors.AsType[*refusal](err); {
	case isRefusal && isAPI:
		w.Header().Set("Content-Type", "application/problem+json")
		w.WriteHeader(http.StatusConflict)
		detail := "the service did not take the file, because of these findings:\n" + refused.Error()
		_ = json.NewEncoder(w).Encode(Response{Detail: detail, Unaccepted: refused.names()}) // fails only if the client has left
	case isRefusal:
		_, form := formPage(r)
		p := s.newPage(r, "error", "Request not completed")
		p.Choices = choicesOf(draft{}, refused.open)
		p.render(w, reject(http.StatusConflict, "%s, because you have not accepted the findings below. "+
			"They may have appeared or changed since you opened the page. Go back and review the draft", lostForms[form]))
	case isAPI:
		api.Problem(w, asRejection(err).status, asRejection(err).message)
	default:
		s.newPage(r, "error", "Request not completed").render(w, err)
	}
}

// rejection is an HTTP status, and a message for the user.
type rejection struct {
	status  int
	message string
}

func (r rejection) Error() string { return r.message }

func reject(status int, format string, arguments ...any) error {
	return rejection{status, fmt.Sprintf(format, arguments...)}
}

var errNoDraft = reject(http.StatusNotFound, "there is no such draft; if it finished long ago, look for it in the explorer")
var errUnknown = reject(http.StatusConflict, "the outcome is unknown")

func asRejection(err error) rejection {
	if r, ok := errors.AsType[rejection](err); ok {
		return rejection{r.status, err.Error()}
	}
	switch e, fromNode := errors.AsType[*client.Error](err); {
	case !fromNode:
		return rejection{http.StatusInternalServerError, err.Error()}
	case e.Code == wire.CodeRejected || e.Code == wire.CodeNotFound:
		return rejection{http.StatusUnprocessableEntity, e.Message}
	default:
		return rejection{http.StatusBadGateway, nodeFailed + e.Message}
	}
}
