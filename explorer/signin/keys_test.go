package signin

import (
	"net/http"
	"os"
	"strings"
	"testing"
	"testing/synctest"
)

func TestGateReturns503WhileTheKeyFileIsUnusable(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newGate(t, Options{}, testKey("staff"))
		for name, damage := range map[string]func(path string) error{
			"missing":        os.Remove,
			"invalid":        func(path string) error { return os.WriteFile(path, []byte("[[key]\n"), 0o600) },
			"world-writable": func(path string) error { return os.Chmod(path, 0o666) },
		} {
			cookie := p.signInAs("staff")
			p.log.Reset()
			if err := damage(p.o.KeysFile); err != nil {
				t.Fatal(err)
			}
			p.keys.reload()
			p.keys.reload()
			if strings.Count(p.log.String(), "level=ERROR") != 1 {
				t.Errorf("%s: want one error in the log:\n%s", name, p.log)
			}
			for _, s := range []protected{p, {New(p.o), p.o, t, p.log}} { // the second gate starts with the damaged file
				for _, header := range [][]string{nil, cookie, bearer("staff")} {
					s.expect(http.StatusServiceUnavailable, "/", header...)
					s.expect(http.StatusServiceUnavailable, statusPath, header...)
				}
			}

			os.Remove(p.o.KeysFile)
			writeKeys(t, p.o.KeysFile, testKey("staff"))
			p.keys.reload()
			p.expect(http.StatusOK, "/", bearer("staff")...)
			p.expect(http.StatusUnauthorized, statusPath, cookie...)
		}
	})
}

func TestReloadKeepsTheRateLimiterOfAnUnchangedKey(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		own := testKey("own")
		own.Rate, own.Burst = 1, 1
		p := newGate(t, Options{}, own)
		p.expect(http.StatusOK, statusPath, bearer("own")...)
		writeKeys(t, p.o.KeysFile, own, testKey("staff"))
		p.keys.reload()
		p.expect(http.StatusOK, statusPath, bearer("staff")...)
		p.expect(http.StatusTooManyRequests, statusPath, bearer("own")...)
	})
}
