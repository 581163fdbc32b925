package web

import (
	"maps"
	"net/http"
	"slices"
	"strings"

	"github.com/danielgtaylor/huma/v2"

	"github.com/tallystick/tallystick/explorer/api"
	"github.com/tallystick/tallystick/rpc/apikey"
)

// referenceData is the content of the API reference page.
type referenceData struct {
	*huma.OpenAPI
	Document string
	// Shared are the parameters that many operations have, described once.
	Shared []*huma.Param
}

// reference renders the OpenAPI document as a page.
func (s *site) reference(*http.Request) (*view, error) {
	return &view{name: "reference", Title: "API", Nav: "api", Data: &referenceData{s.openAPI, api.DocumentPath, sharedParams(s.openAPI)}}, nil
}

// sharedParams returns the query parameters that at least sharedBy operations declare with the same
// description, sorted by name.
func sharedParams(o *huma.OpenAPI) (shared []*huma.Param) {
	const sharedBy = 5
	type meaning struct{ name, description string }
	count := map[meaning]int{}
	for _, path := range slices.Sorted(maps.Keys(o.Paths)) {
		for _, p := range o.Paths[path].Get.Parameters {
			if m := (meaning{p.Name, p.Description}); p.In == "query" {
				if count[m]++; count[m] == sharedBy {
					shared = append(shared, p)
				}
			}
		}
	}
	slices.SortFunc(shared, func(a, b *huma.Param) int { return strings.Compare(a.Name, b.Name) })
	return shared
}

// paramsOf returns an operation's shared parameters if `among` is true, and otherwise its other parameters.
func paramsOf(op *huma.Operation, among bool, shared []*huma.Param) []*huma.Param {
	return slices.DeleteFunc(slices.Clone(op.Parameters), func(p *huma.Param) bool {
		return among != slices.ContainsFunc(shared, func(s *huma.Param) bool {
			return s.Name == p.Name && s.In == p.In && s.Description == p.Description && !p.Required
		})
	})
}

// responseOf returns the name of an operation's response type.
func responseOf(op *huma.Operation) string {
	response := op.Responses["200"]
	if response == nil {
		return ""
	}
	for kind, media := range response.Content {
		if media.Schema == nil || !strings.HasSuffix(kind, "json") {
			return kind
		}
		return typeName(media.Schema)
	}
	return ""
}

// exampleOf returns an example path that works on every network, or "" if there is none.
func exampleOf(op *huma.Operation) string {
	path := op.Path
	for _, p := range op.Parameters {
		switch {
		case p.In == "path" && p.Name == "block":
			path = strings.ReplaceAll(path, "{block}", "latest")
		case p.In == "path" && p.Name == "height":
			path = strings.ReplaceAll(path, "{height}", "1")
		case p.In == "query" && p.Required && p.Name == "q":
			path += "?q=1"
		case p.In == "path" || p.Required:
			return ""
		}
	}
	if op.OperationID == "followEvents" {
		return ""
	}
	return path
}

// deniedOperation reports whether the API denies an operation to bound keys.
func deniedOperation(op *huma.Operation) bool {
	return op.Extensions[api.PolicyExtension] == apikey.Denied.String()
}

// typeName returns a short name for a schema's type.
func typeName(s *huma.Schema) string {
	switch {
	case s == nil:
		return ""
	case s.Ref != "":
		return refName(s.Ref)
	case len(s.OneOf) > 0:
		return typeName(s.OneOf[0])
	case s.Type == huma.TypeArray:
		return "list of " + typeName(s.Items)
	}
	return s.Type
}

func refName(ref string) string { return ref[strings.LastIndexByte(ref, '/')+1:] }

// typeLink returns the named type that a schema or its items refer to, or "" if there is none.
func typeLink(s *huma.Schema) string {
	if len(s.OneOf) > 0 {
		s = s.OneOf[0]
	}
	if s.Items != nil {
		s = s.Items
	}
	return refName(s.Ref)
}
