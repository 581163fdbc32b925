package surface

import (
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"testing"
)

// object is a JSON object.
type object = map[string]any

// direction says whether clients send or receive a value.
type direction bool

const (
	sent     direction = false // the server must still accept what a release accepted
	received direction = true  // a release's clients must be able to read the current output
)

// comparison compares the JSON Schemas of two documents. TestBreakingSchemaChangesAreDetected has its rules.
type comparison struct {
	old, now object // the complete documents, for resolving $ref
	// strict lists the components in which released clients reject unknown fields, at any depth.
	strict []string
	// If closed is true, clients are also assumed to reject unknown fields in objects with additionalProperties: false.
	closed bool
	found  map[string][]string // the changes of each component
}

// compare lists the breaking changes between the schemas old and now. `place` is the value's path, for use in messages.
// Paths inside a shared component start at that component, so that each change is reported once.
func (c *comparison) compare(place string, old, now any, d direction, strict bool) []string {
	name, was := resolve(c.old, old)
	other, is := resolve(c.now, now)
	if name == "" {
		return c.values(place, was, is, d, strict)
	}
	strict = strict || slices.Contains(c.strict, name)
	key := fmt.Sprint(name, other, d, strict)
	if changes, done := c.found[key]; done {
		return changes
	}
	c.found[key] = nil // a schema may refer to itself
	c.found[key] = c.values(name, was, is, d, strict)
	return c.found[key]
}

// resolve follows $ref links, and returns the final component's name and schema.
func resolve(document object, schema any) (name string, resolved object) {
	resolved, _ = schema.(object) // the schema `true` accepts any value, like {}
	for {
		path, refers := resolved["$ref"].(string)
		if !refers {
			return name, resolved
		}
		name = path[strings.LastIndex(path, "/")+1:]
		resolved = in(document, "components", "schemas", name)
		if resolved == nil {
			panic("there is no " + path)
		}
	}
}

// in returns the nested object at a path of keys.
func in(o object, path ...string) object {
	for _, key := range path {
		o, _ = o[key].(object)
	}
	return o
}

// values compares two resolved schemas: their common constraints, and their alternatives.
func (c *comparison) values(place string, old, now object, d direction, strict bool) []string {
	oldRest, was := alternatives(old)
	newRest, is := alternatives(now)
	switch {
	case was == nil && is == nil:
		return c.plain(place, old, now, d, strict)
	case was == nil:
		return c.choices(place, []any{old}, is, d, strict)
	case is == nil:
		return c.choices(place, was, []any{now}, d, strict)
	}
	return append(c.plain(place, oldRest, newRest, d, strict), c.choices(place, was, is, d, strict)...)
}

// alternatives splits a schema into its common constraints and its alternatives (anyOf, oneOf or a list of types).
func alternatives(schema object) (rest object, list []any) {
	for _, keyword := range []string{"anyOf", "oneOf"} {
		if list, ok := schema[keyword].([]any); ok {
			rest = maps.Clone(schema)
			delete(rest, keyword)
			return rest, list
		}
	}
	types, _ := schema["type"].([]any)
	for _, t := range types {
		one := object{"type": t}
		if t != "null" {
			one = maps.Clone(schema)
			one["type"] = t
		}
		list = append(list, one)
	}
	return object{}, list
}

// choices compares two lists of anyOf or oneOf alternatives. In a request, each old alternative must still be accepted.
// In a response, each current alternative must match an old one.
func (c *comparison) choices(place string, was, is []any, d direction, strict bool) []string {
	var changes []string
	each := was
	others := is
	document := c.old
	verb := "no longer takes"
	if d == received {
		each = is
		others = was
		document = c.now
		verb = "may now be"
	}
	for _, one := range each {
		var nearest []string // the breaking changes in the alternative with the same component name, if any
		fits := slices.ContainsFunc(others, func(other any) bool {
			old, now := one, other
			if d == received {
				old, now = other, one
			}
			these := c.compare(place, old, now, d, strict)
			if name, _ := resolve(c.old, old); name != "" && reflect.DeepEqual(old, now) {
				nearest = these
			}
			return len(these) == 0
		})
		if !fits && nearest == nil {
			nearest = []string{fmt.Sprintf("%s: %s %s", place, verb, label(document, one))}
		}
		if !fits {
			changes = append(changes, nearest...)
		}
	}
	return changes
}

// label returns a schema's component name, or its JSON if it has no name, for use in messages.
func label(document object, schema any) string {
	name, resolved := resolve(document, schema)
	if name != "" {
		return name
	}
	text, _ := json.Marshal(resolved)
	return string(text)
}

// plain compares schemas that have no anyOf, oneOf or list of types.
func (c *comparison) plain(place string, old, now object, d direction, strict bool) []string {
	strict = strict || c.closed && old["additionalProperties"] == false
	var changes []string
	say := func(format string, values ...any) {
		changes = append(changes, place+": "+fmt.Sprintf(format, values...))
	}
	// The change is compatible if the schema `wide` accepts every value that the schema `narrow` accepts.
	narrow, wide := old, now
	if d == received {
		narrow, wide = now, old
	}
	for _, keyword := range []string{"type", "pattern", "format", "uniqueItems", "contentEncoding", "contentMediaType"} {
		if v, has := wide[keyword]; has && v != false && !reflect.DeepEqual(narrow[keyword], v) {
			say("%s was %s, and is %s", keyword, written(old[keyword]), written(now[keyword]))
		}
	}
	for _, keyword := range []string{"minimum", "maximum", "minLength", "maxLength", "minItems", "maxItems", "minProperties", "maxProperties"} {
		lower := strings.HasPrefix(keyword, "min")
		// In responses, ignore changed length limits. A larger number can overflow a client's type, but a longer string
		// or list cannot.
		limit, has := wide[keyword].(float64)
		value, bounded := narrow[keyword].(float64)
		if has && (d == sent || strings.HasSuffix(keyword, "imum")) && (!bounded || lower && value < limit || !lower && value > limit) {
			say("%s was %s, and is %s", keyword, written(old[keyword]), written(now[keyword]))
		}
	}
	if values := enumeration(wide); values != nil && (d == sent || strict || enumeration(narrow) == nil) {
		for _, v := range enumeration(narrow) {
			if !slices.Contains(values, v) {
				say("%s", map[direction]string{sent: "no longer takes ", received: "may now be "}[d]+written(v))
			}
		}
		if enumeration(narrow) == nil {
			say("the values were %s, and are %s", written(old["enum"]), written(now["enum"]))
		}
	}
	changes = append(changes, c.members(place, old, now, d, strict)...)
	if items, has := old["items"]; has {
		changes = append(changes, c.compare(place+"[]", items, now["items"], d, strict)...)
	} else if _, has := now["items"]; has && d == sent {
		say("items are checked now")
	}
	return changes
}

// members compares the fields of objects.
func (c *comparison) members(place string, old, now object, d direction, strict bool) []string {
	var changes []string
	say := func(field, what string) { changes = append(changes, place+"."+field+": "+what) }
	was, is := in(old, "properties"), in(now, "properties")
	for _, field := range slices.Sorted(maps.Keys(was)) {
		if _, there := is[field]; !there {
			say(field, "the field is gone")
			continue
		}
		changes = append(changes, c.compare(place+"."+field, was[field], is[field], d, strict)...)
	}
	for _, field := range slices.Sorted(maps.Keys(is)) {
		if _, there := was[field]; !there && d == received && strict {
			say(field, "the field is new, and readers refuse what they do not know")
		}
	}
	needed, given := texts(now["required"]), texts(old["required"])
	for _, field := range needed {
		if d == sent && !slices.Contains(given, field) {
			say(field, "the field was not needed, and now is")
		}
	}
	for _, field := range given {
		if _, there := is[field]; d == received && !slices.Contains(needed, field) && (there || was == nil) {
			say(field, "the field was always there, and now may be missing")
		}
	}
	before, after := old["additionalProperties"], now["additionalProperties"]
	if d == sent && before != false && after == false && (was != nil || before != nil) {
		changes = append(changes, place+": fields that it does not know are refused now")
	}
	if _, typed := before.(object); typed {
		changes = append(changes, c.compare(place+".*", before, after, d, strict)...)
	}
	return changes
}

// enumeration returns a schema's enumerated values as JSON, or nil if it has none.
func enumeration(schema object) []any {
	if value, has := schema["const"]; has {
		return []any{value}
	}
	values, _ := schema["enum"].([]any)
	return values
}

func texts(list any) []string {
	values, _ := list.([]any)
	var found []string
	for _, v := range values {
		text, _ := v.(string)
		found = append(found, text)
	}
	return found
}

// written formats a value for a message.
func written(v any) string {
	if v == nil {
		return "anything"
	}
	text, _ := json.Marshal(v)
	return string(text)
}

func decode(t testing.TB, text string) object {
	t.Helper()
	var o object
	if err := json.Unmarshal([]byte(text), &o); err != nil {
		t.Fatalf("%v in %.200s", err, text)
	}
	return o
}

// Each case lists the message expected if the schema describes a request, and if it describes a response. An empty
// message means that the change is compatible.
func TestBreakingSchemaChangesAreDetected(t *testing.T) {
	const components = `"components":{"schemas":{
		"Name":{"type":"string","maxLength":5},
		"Proof":{"type":"object","properties":{"of":{"type":"string","enum":["a"]},"in":{"type":"object","properties":{}}}},
		"List":{"type":"object","properties":{"rest":{"$ref":"#/x/List"}%s}}}}`
	for _, c := range []struct{ name, old, now, sent, received string }{
		{"nothing", `{"type":"string"}`, `{"type":"string","description":"new"}`, "", ""},
		{"another type", `{"type":"string"}`, `{"type":"integer"}`, `v: type was "string", and is "integer"`, `v: type was "string", and is "integer"`},
		{"no type any more", `{"type":"string"}`, `{}`, "", `v: type was "string", and is anything`},
		{"a type where there was none", `{}`, `{"type":"string"}`, `v: type was anything, and is "string"`, ""},

		{"a new field", `{"properties":{}}`, `{"properties":{"a":{}}}`, "", ""},
		{"a field less", `{"properties":{"a":{}}}`, `{"properties":{}}`, "v.a: the field is gone", "v.a: the field is gone"},
		{"a new field that is needed", `{"properties":{}}`, `{"properties":{"a":{}},"required":["a"]}`, "v.a: the field was not needed, and now is", ""},
		{
			"a field that may be missing now",
			`{"properties":{"a":{}},"required":["a"]}`,
			`{"properties":{"a":{}}}`,
			"",
			"v.a: the field was always there, and now may be missing",
		},
		{"a new field in a closed object", `{"properties":{},"additionalProperties":false}`, `{"properties":{"a":{}},"additionalProperties":false}`,
			"", "v.a: the field is new, and readers refuse what they do not know"},
		{"an object that closes", `{"properties":{}}`, `{"properties":{},"additionalProperties":false}`, "v: fields that it does not know are refused now", ""},
		{"the type of other fields", `{"additionalProperties":{"type":"string"}}`, `{"additionalProperties":{"type":"integer"}}`,
			`v.*: type was "string", and is "integer"`, `v.*: type was "string", and is "integer"`},
		{"a new field in what is read strictly",
			`{"$ref":"#/x/Proof"}`,
			`{"type":"object","properties":{"of":{"type":"string","enum":["a"]},"in":{"type":"object","properties":{"a":{}}}}}`,
			"", "Proof.in.a: the field is new, and readers refuse what they do not know"},

		{"a value more", `{"enum":["a"]}`, `{"enum":["a","b"]}`, "", ""},
		{"a value more in what is read strictly",
			`{"$ref":"#/x/Proof"}`,
			`{"type":"object","properties":{"of":{"type":"string","enum":["a","b"]},"in":{"type":"object","properties":{}}}}`,
			"", `Proof.of: may now be "b"`},
		{"a value less", `{"enum":["a","b"]}`, `{"enum":["a"]}`, `v: no longer takes "b"`, ""},
		{"another constant", `{"const":"a"}`, `{"const":"b"}`, `v: no longer takes "a"`, ""},
		{"any value in place of some", `{"enum":["a"]}`, `{}`, "", `v: the values were ["a"], and are anything`},

		{"a higher limit", `{"maximum":5}`, `{"maximum":6}`, "", "v: maximum was 5, and is 6"},
		{"a lower limit", `{"maximum":5}`, `{"maximum":4}`, "v: maximum was 5, and is 4", ""},
		{"a higher least", `{"minimum":5}`, `{"minimum":6}`, "v: minimum was 5, and is 6", ""},
		{"a limit where there was none", `{}`, `{"maxItems":4}`, "v: maxItems was anything, and is 4", ""},
		{"longer texts", `{"maxLength":4}`, `{"maxLength":5}`, "", ""},
		{"another pattern", `{"pattern":"a"}`, `{"pattern":"b"}`, `v: pattern was "a", and is "b"`, `v: pattern was "a", and is "b"`},

		{
			"other items", `{"items":{"type":"string"}}`, `{"items":{"type":"integer"}}`,
			`v[]: type was "string", and is "integer"`, `v[]: type was "string", and is "integer"`,
		},
		{"null too", `{"type":"string"}`, `{"oneOf":[{"type":"string"},{"type":"null"}]}`, "", `v: may now be {"type":"null"}`},
		{"null too, as a type", `{"type":"string"}`, `{"type":["string","null"]}`, "", `v: may now be {"type":"null"}`},
		{"null no more", `{"anyOf":[{"type":"string"},{"type":"null"}]}`, `{"type":"string"}`, `v: no longer takes {"type":"null"}`, ""},
		{"a component in place of its schema", `{"type":"string","maxLength":5}`, `{"$ref":"#/x/Name"}`, "", ""},
		{"an alternative more", `{"oneOf":[{"type":"null"}]}`, `{"oneOf":[{"type":"null"},{"$ref":"#/x/Name"}]}`, "", "v: may now be Name"},
		{
			"an alternative that changed within",
			`{"oneOf":[{"type":"null"},{"$ref":"#/x/List"}]}`,
			`{"oneOf":[{"type":"null"},{"$ref":"#/x/List"}]}`,
			"List.a: the field is gone",
			"List.a: the field is gone",
		},
	} {
		old := decode(t, `{`+fmt.Sprintf(components, `,"a":{}`)+`}`)
		now := decode(t, `{`+fmt.Sprintf(components, ``)+`}`)
		for d, want := range map[direction]string{sent: c.sent, received: c.received} {
			judge := &comparison{old: old, now: now, strict: []string{"Proof"}, closed: true, found: map[string][]string{}}
			got := judge.compare("v", decode(t, c.old), decode(t, c.now), d, false)
			if strings.Join(got, "\n") != want {
				t.Errorf("%s, received: %v: got %q, want %q", c.name, d, got, want)
			}
		}
	}
}
