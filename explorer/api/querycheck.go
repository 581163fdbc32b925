package api

import (
	"net/http"
	"slices"
	"strings"

	"github.com/danielgtaylor/huma/v2"

	"github.com/tallystick/tallystick/explorer/urlquery"
)

// checkQuery rejects a query that huma would misread: huma ignores a value that is empty, repeated or malformed.
func checkQuery(a huma.API) func(huma.Context, func(huma.Context)) {
	return func(c huma.Context, next func(huma.Context)) {
		_, err := urlquery.Parse(c.URL().RawQuery, func(name string) urlquery.Rule { return ruleOf(c, name) })
		if err != nil {
			huma.WriteErr(a, c, http.StatusUnprocessableEntity, "validation failed",
				&huma.ErrorDetail{Location: strings.TrimSuffix("query."+err.Name, "."), Message: err.Reason})
			return
		}
		next(c)
	}
}

func ruleOf(c huma.Context, name string) urlquery.Rule {
	switch {
	case !slices.ContainsFunc(c.Operation().Parameters, func(p *huma.Param) bool { return p.In == "query" && p.Name == name }):
		return urlquery.Unknown
	case name == fieldsParam:
		return urlquery.List
	case name == "cursor": // a loop over pages starts without one
		return urlquery.MayBeEmpty
	case name == "height" || name == "time" || name == "day": // alternatives, of which one needs a value
		u := c.URL()
		if values := u.Query(); values.Get("height")+values.Get("time")+values.Get("day") != "" {
			return urlquery.MayBeEmpty
		}
	}
	return urlquery.Single
}
