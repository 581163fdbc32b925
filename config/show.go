package config

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// Source is where an effective value came from.
type Source string

// The sources, in increasing order of precedence.
const (
	FromDefault     Source = "default"
	FromFile        Source = "file"
	FromEnvironment Source = "environment"
)

// Setting is one effective value, as `tally config show` prints it.
type Setting struct {
	// Key is the dotted name, "rpc.max_batch".
	Key string `json:"key"`
	// Value is the value as TOML, with any database password hidden.
	Value string `json:"value"`
	// Source is where the value came from.
	Source Source `json:"source"`
	// Variable is the environment variable that overrides the key. It is empty for [comet] keys.
	Variable string `json:"variable,omitempty"`
}

// Show loads the file at path like Load and lists every setting with its effective value and
// source, in file order. CometBFT's settings come last, sorted by name.
func Show(path string) ([]Setting, error) {
	c, sources, err := load(path)
	if err != nil {
		return nil, err
	}
	var shown []Setting
	for _, s := range c.settings() {
		value := s.render
		if s.show != nil {
			value = s.show
		}
		shown = append(shown, Setting{
			Key: s.name, Value: value(), Source: sources[s.name], Variable: s.environment(),
		})
	}
	walkTree("comet", c.Comet, func(key string, value any) {
		shown = append(shown, Setting{Key: key, Value: inlineTOML(value), Source: FromFile})
	})
	return shown, nil
}

// walkTree visits the leaves of the table at path, sorted by name.
func walkTree(path string, tree map[string]any, visit func(key string, value any)) {
	for _, name := range slices.Sorted(maps.Keys(tree)) {
		if table, ok := tree[name].(map[string]any); ok {
			walkTree(joined(path, name), table, visit)
		} else {
			visit(joined(path, name), tree[name])
		}
	}
}

// inlineTOML writes a validated value on one line.
func inlineTOML(value any) string {
	switch v := value.(type) {
	case string:
		return tomlString(v)
	case float64:
		return floatText(v)
	case []any:
		items := make([]string, len(v))
		for i, item := range v {
			items[i] = inlineTOML(item)
		}
		return "[" + strings.Join(items, ", ") + "]"
	case map[string]any:
		var pairs []string
		for _, name := range slices.Sorted(maps.Keys(v)) {
			pairs = append(pairs, name+" = "+inlineTOML(v[name]))
		}
		return "{" + strings.Join(pairs, ", ") + "}"
	default:
		return fmt.Sprint(v)
	}
}
