package config

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
)

// A setting describes one key and converts its value between the file, the environment and a field of a Config.
type setting struct {
	// name is the key with its section: "rpc.max_batch".
	name string
	// doc is the description in the file's comments.
	doc string
	// form describes the expected value. It appears after the word "want" in error messages.
	form string
	// reset stores the default. It is nil for lists.
	reset func()
	// decode stores a value from the TOML decoder and reports whether its type is right.
	decode func(any) bool
	// parse stores a value from the environment and reports whether it is well-formed.
	parse func(string) bool
	// render writes the value as TOML.
	render func() string
	// show, if not nil, is like render, but hides secrets.
	show func() string
	// check validates the value.
	check func() error
	// live reports whether a running node can reload the setting.
	live bool
}

// live marks a setting as reloadable and says so in the setting's description.
func live(s setting) setting {
	s.live = true
	s.doc += "\nReloaded on SIGHUP."
	return s
}

// environment returns the name of the variable that overrides the key.
func (s setting) environment() string {
	return environmentPrefix + strings.ToUpper(strings.ReplaceAll(s.name, ".", "_"))
}

// The wrong function returns the error for an invalid value.
func wrong(value any, form string) error {
	text := fmt.Sprintf("%v", value)
	if s, ok := value.(string); ok {
		text = strconv.Quote(s)
	}
	const enough = 80
	if len(text) > enough {
		text = strings.ToValidUTF8(text[:enough], "") + "…"
	}
	return fmt.Errorf("%s: want %s", text, form)
}

// A form converts values of one type, alone or in a list, to and from text.
type form[T any] struct {
	// The written function converts a value from the TOML decoder to text; ok is false if its type is wrong.
	written func(raw any) (text string, ok bool)
	parse   func(text string) (T, error)
	shown   func(T) any // the argument for inlineTOML
}

func asText(raw any) (string, bool) { text, ok := raw.(string); return text, ok }

func asNumber(raw any) (string, bool) { n, ok := raw.(int64); return strconv.FormatInt(n, 10), ok }

var (
	textForm     = form[string]{asText, func(text string) (string, error) { return text, nil }, func(s string) any { return s }}
	durationForm = form[time.Duration]{asText, ParseDuration, func(d time.Duration) any { return durationText(d) }}
	heightForm   = form[uint64]{asNumber, func(text string) (uint64, error) { return strconv.ParseUint(text, 10, 63) }, func(n uint64) any { return n }}
)

// scalar defines a single-valued setting, whose value is validated by the function named good.
func scalar[T any](name string, defaultValue T, doc, want string, of form[T], field *T, good func(T) bool) setting {
	parse := func(text string) (ok bool) {
		v, err := of.parse(text)
		*field = v
		return err == nil
	}
	return setting{
		name: name, doc: doc, form: want,
		reset: func() { *field = defaultValue },
		decode: func(raw any) bool {
			text, ok := of.written(raw)
			return ok && parse(text)
		},
		parse:  parse,
		render: func() string { return inlineTOML(of.shown(*field)) },
		check: func() error {
			if v := *field; !good(v) {
				return wrong(of.shown(v), want)
			}
			return nil
		},
	}
}

// The whole function defines an integer setting with the range [low, high].
func whole[T int | int64](name string, defaultValue T, doc, unit string, field *T, low, high T) setting {
	want := strings.TrimSpace(fmt.Sprintf("a whole number from %d to %d %s", low, high, unit))
	parse := func(text string) (T, error) {
		n, err := strconv.ParseInt(text, 10, 64)
		if err == nil && int64(T(n)) != n {
			err = strconv.ErrRange
		}
		return T(n), err
	}
	of := form[T]{asNumber, parse, func(n T) any { return n }}
	return scalar(name, defaultValue, doc, want, of, field, func(n T) bool { return n >= low && n <= high })
}

// The text function defines a string setting, whose value is validated by the function named good.
func text(name, defaultValue, doc, want string, field *string, good func(string) bool) setting {
	return scalar(name, defaultValue, doc, want, textForm, field, good)
}

// boolean defines a setting that is false by default.
func boolean(name, doc string, field *bool) setting {
	written := func(raw any) (string, bool) { b, ok := raw.(bool); return strconv.FormatBool(b), ok }
	of := form[bool]{written, strconv.ParseBool, func(b bool) any { return b }}
	return scalar(name, false, doc, "true or false", of, field, func(bool) bool { return true })
}

// duration defines a duration setting with the range [low, high].
func duration(name string, defaultValue time.Duration, doc string, field *time.Duration, low, high time.Duration) setting {
	want := fmt.Sprintf(`a duration from %s to %s, such as "%s"`, durationText(low), durationText(high), durationText(high/2))
	return scalar(name, defaultValue, doc, want, durationForm, field, func(d time.Duration) bool { return d >= low && d <= high })
}

// The many function defines a list setting of at most limit items, which the check function validates. An empty
// list is nil.
func many[T any](name, doc, want string, of form[T], field *[]T, limit int, render func([]T) string, check func([]T) error) setting {
	add := func(text string) bool {
		v, err := of.parse(text)
		*field = append(*field, v)
		return err == nil
	}
	return setting{
		name: name, doc: doc, form: want,
		decode: func(raw any) bool {
			items, ok := raw.([]any)
			*field = nil
			for _, item := range items {
				text, right := of.written(item)
				ok = ok && right && add(text)
			}
			return ok
		},
		parse: func(text string) bool {
			*field = nil
			if strings.TrimSpace(text) == "" {
				return true
			}
			ok := true
			for item := range strings.SplitSeq(text, ",") {
				ok = ok && add(strings.TrimSpace(item))
			}
			return ok
		},
		render: func() string { return render(*field) },
		check: func() error {
			if len(*field) > limit {
				return fmt.Errorf("%d items: want at most %d", len(*field), limit)
			}
			return check(*field)
		},
	}
}

// list defines a setting of at most limit strings. The key function validates an item and returns its identifier,
// which must be unique in the list.
func list(name, doc, want string, field *[]string, limit int, key func(string) (string, bool)) setting {
	check := func(items []string) error { return checkList(items, want, key) }
	return many(name, doc, "a list in which each entry is "+want, textForm, field, limit, listText, check)
}

const (
	maxHeights  = 100
	heightsForm = "a list of distinct block heights, such as [120000]"
)

// heights defines a list of block heights.
func heights(name, doc string, field *[]uint64) setting {
	return many(name, doc, heightsForm, heightForm, field, maxHeights, heightsText, func(list []uint64) error {
		for i, height := range list {
			if height == 0 || height > 1<<63-1 || slices.Contains(list[:i], height) {
				return fmt.Errorf("%s: want %s", heightsText(list), heightsForm)
			}
		}
		return nil
	})
}

func heightsText(list []uint64) string {
	return "[" + strings.ReplaceAll(strings.Trim(fmt.Sprint(list), "[]"), " ", ", ") + "]"
}

// checkList reports the first item that is malformed or repeated.
func checkList(items []string, form string, key func(string) (string, bool)) error {
	seen := map[string]int{}
	for i, item := range items {
		k, ok := key(item)
		if !ok {
			return fmt.Errorf("item %d is %w", i+1, wrong(item, form))
		}
		if first, again := seen[k]; again {
			return fmt.Errorf("item %d duplicates item %d (%s): remove one of them", i+1, first, k)
		}
		seen[k] = i + 1
	}
	return nil
}

// listText formats a list as TOML, with one item per line if there are several.
func listText(items []string) string {
	if len(items) < 2 {
		return tomlList(items)
	}
	return "[\n  " + joinQuoted(items, ",\n  ") + ",\n]"
}

// durationText is Duration.String without trailing zero units: 2m, not 2m0s.
func durationText(d time.Duration) string {
	s := d.String()
	if strings.HasSuffix(s, "m0s") {
		s = strings.TrimSuffix(s, "0s")
	}
	if strings.HasSuffix(s, "h0m") {
		s = strings.TrimSuffix(s, "0m")
	}
	return s
}

// maxCount bounds transaction counts. It fits in an int on every platform.
const maxCount = 10_000_000

var errDuration = errors.New("want a duration such as 90s, 10m, 72h or 7d")

// ParseDuration is time.ParseDuration with an optional leading number of 24-hour days, such as
// 7d or 1d12h. Its error lists the accepted forms.
func ParseDuration(text string) (time.Duration, error) {
	days, rest, found := strings.Cut(text, "d")
	if !found {
		d, err := time.ParseDuration(text)
		if err != nil {
			return 0, errDuration
		}
		return d, nil
	}
	const limit = 100_000 // days, to prevent overflow
	n, err := strconv.ParseUint(days, 10, 64)
	var d time.Duration
	if err == nil && rest != "" {
		d, err = time.ParseDuration(rest)
	}
	if err != nil || n > limit || strings.ContainsAny(rest, "+-") || d >= 24*time.Hour {
		return 0, errDuration
	}
	return time.Duration(n)*24*time.Hour + d, nil
}
