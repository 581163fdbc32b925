package arch

import (
	"go/ast"
	"go/parser"
	"path"
	"slices"
	"testing"
)

// A server from net/http has no limit on connections or time, and one request's headers can take 20 MiB.
func TestOnlyTheRatelimitPackageCreatesHTTPServers(t *testing.T) {
	allowed := 0
	for _, s := range sources(t, ".", parser.SkipObjectResolution) {
		dir := path.Dir(s.path)
		if s.test || forTests(dir) || within(dir, "test") || !slices.Contains(s.imports, "net/http") {
			continue
		}
		ast.Inspect(s.syntax, func(node ast.Node) bool {
			for _, name := range []string{"Server", "Serve", "ServeTLS", "ListenAndServe", "ListenAndServeTLS"} {
				switch {
				case !isSelector(node, "http", name):
				case dir == "rpc/ratelimit":
					allowed++
				default:
					t.Errorf("%s uses http.%s; use NewServer from rpc/ratelimit", s.path, name)
				}
			}
			return true
		})
	}
	if allowed == 0 {
		t.Error("the search did not find the server in rpc/ratelimit")
	}
}
