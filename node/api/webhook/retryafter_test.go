package webhook

import (
	"net/http"
	"net/http/httptest"
	"testing"
	"time"
)

func TestRetryAfterIsReadInSecondsAndAsADate(t *testing.T) {
	const day = 24 * time.Hour
	for header, want := range map[string]struct{ least, most time.Duration }{
		"":                              {},
		"soon":                          {},
		"-5":                            {},
		"120":                           {2 * time.Minute, 2 * time.Minute},
		"86400":                         {day, day},
		"99999999999999999999999":       {day, 1 << 62},
		"Sun, 06 Nov 1994 08:49:37 GMT": {},
		"Fri, 31 Dec 9999 23:59:59 GMT": {day, 1<<63 - 1},
		time.Now().Add(2 * day).UTC().Format(http.TimeFormat): {day, 2 * day},
	} {
		receiver := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Retry-After", header)
			w.WriteHeader(http.StatusTooManyRequests)
		}))
		s := newRig(t, 1).sender(t, Hook{Name: "erp", URL: receiver.URL})
		got, err := s.hooks[0].post(t.Context(), &delivery{}, nil)
		receiver.Close()
		if !hasStatus(err, http.StatusTooManyRequests) || got < want.least || got > want.most {
			t.Errorf("Retry-After: %s gives %s, %v", header, got, err)
		}
	}
}
