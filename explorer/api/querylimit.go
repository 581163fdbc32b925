package api

import (
	"net/http"
	"strings"

	"github.com/danielgtaylor/huma/v2"
)

// maxQueryNames exceeds the number of parameters of every operation.
const maxQueryNames = 100

// limitQueryNames rejects a query with too many different parameters, before huma builds an error for each unknown one.
func limitQueryNames(a huma.API) func(huma.Context, func(huma.Context)) {
	return func(c huma.Context, next func(huma.Context)) {
		names := map[string]bool{}
		for pair := range strings.SplitSeq(c.URL().RawQuery, "&") {
			name, _, _ := strings.Cut(pair, "=")
			if names[name] = true; len(names) > maxQueryNames {
				huma.WriteErr(a, c, http.StatusUnprocessableEntity, "validation failed",
					&huma.ErrorDetail{Location: "query", Message: "too many unknown query parameters"})
				return
			}
		}
		next(c)
	}
}
