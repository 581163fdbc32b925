package config

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"

	"github.com/spf13/viper"

	"github.com/tallystick/tallystick/internal/textfile"
	"github.com/tallystick/tallystick/internal/tomlfile"
)

// MaxFileBytes is the largest file that Load reads. It also bounds the TOML parser's recursion.
const MaxFileBytes = 64 << 10

// Load reads the file at path, applies the environment and validates the result. The error
// lists every problem, one per line, and wraps fs.ErrNotExist if the file is missing.
// An empty file is rejected, because it is probably damaged.
func Load(path string) (Config, error) {
	c, _, err := load(path)
	return c, err
}

// load is like Load, but also returns the source of each setting, keyed by name.
func load(path string) (Config, map[string]Source, error) {
	data, err := readFile(path)
	if err != nil {
		return Config{}, nil, err
	}
	c, sources, err := parse(data, os.Environ())
	if err != nil {
		return Config{}, nil, fmt.Errorf("config file %s:\n%w", path, err)
	}
	return c, sources, nil
}

// readFile reads a file of at most MaxFileBytes and converts it to UTF-8.
func readFile(path string) ([]byte, error) {
	data, err := textfile.Read(path, MaxFileBytes)
	if err != nil {
		return nil, fmt.Errorf("open config file: %w", err)
	}
	if data, err = textfile.Decode(data); err != nil {
		return nil, fmt.Errorf("config file %s: %w", path, err)
	}
	return data, nil
}

// parse builds a Config from a file's content. It uses environ ("NAME=value") only to find
// unknown variables, because viper reads the known ones from the process environment.
func parse(data []byte, environ []string) (Config, map[string]Source, error) {
	if len(bytes.TrimSpace(data)) == 0 {
		return Config{}, nil, errors.New("the file is empty; create a new one with `tally init`, or add a comment line to use the defaults")
	}
	tree := strictTOML{}
	v := viper.NewWithOptions(viper.WithDecoderRegistry(tree))
	v.SetConfigType("toml")
	v.AllowEmptyEnv(true)
	if err := v.ReadConfig(bytes.NewReader(data)); err != nil {
		if of, ok := errors.AsType[viper.ConfigParseError](err); ok {
			err = of.Unwrap()
		}
		return Config{}, nil, err
	}
	problems := slices.Concat(unknownKeys(tree), unknownVariables(environ))
	c, sources := Default(), map[string]Source{}
	for _, s := range c.settings() {
		v.MustBindEnv(s.name, s.environment())
		source, err := s.take(v, &c)
		sources[s.name] = source
		problems = append(problems, err) // errors.Join drops nil
	}
	if table, isTable := tree["comet"].(map[string]any); isTable && len(table) > 0 {
		c.Comet = v.GetStringMap("comet")
	}
	problems = append(problems, c.validate(sources))
	return c, sources, errors.Join(problems...)
}

// take copies the setting's value, if set, from viper to c and returns its source. s must be one of c.settings().
func (s setting) take(v *viper.Viper, c *Config) (Source, error) {
	_, inEnvironment := os.LookupEnv(s.environment())
	raw := v.Get(s.name)
	if raw == nil {
		return FromDefault, nil
	}
	source, move := FromFile, func() bool { return s.decode(raw) }
	if value, isText := raw.(string); inEnvironment && isText {
		source, move = FromEnvironment, func() bool { return s.parse(value) }
	}
	if before := *c; !move() {
		*c = before
		return source, fmt.Errorf("%s = %w", s.subject(source), wrong(raw, s.form))
	}
	return source, nil
}

// subject returns the name to use in errors: the variable's name if the value came from the environment, and
// otherwise the setting's name.
func (s setting) subject(source Source) string {
	if source == FromEnvironment {
		return s.environment()
	}
	return s.name
}

// unknownKeys reports keys that are not settings, and sections that are not tables.
func unknownKeys(tree map[string]any) []error {
	known := knownNames()
	var problems []error
	for _, name := range slices.Sorted(maps.Keys(tree)) {
		value := tree[name]
		table, isTable := value.(map[string]any)
		isKnown := name == "comet" || isSection(name)
		switch {
		case isKnown && !isTable:
			problems = append(problems, fmt.Errorf("%s = %w", name, wrong(value, "a table, ["+name+"]")))
		case name == "comet":
		case isKnown || len(table) > 0:
			for _, inner := range slices.Sorted(maps.Keys(table)) {
				problems = append(problems, unknownKey(name+"."+inner, known)...)
			}
		default:
			problems = append(problems, unknownKey(name, known)...)
		}
	}
	return problems
}

// knownNames returns the names of all keys and tables.
func knownNames() []string {
	names := []string{"comet"}
	for _, s := range new(Config).settings() {
		names = append(names, s.name)
	}
	for _, s := range sections[1:] {
		names = append(names, s.name)
	}
	return names
}

func unknownKey(name string, known []string) []error {
	if slices.Contains(known, name) {
		return nil
	}
	return []error{fmt.Errorf("%s: unknown setting%s", name, didYouMean(Nearest(name, known)))}
}

func isSection(name string) bool {
	return name != "" && slices.ContainsFunc(sections, func(s section) bool { return s.name == name })
}

// strictTOML decodes TOML for viper and retains the result. It rejects input that viper would
// alter or lose: names that differ only in case, quoted names with dots, and unsupported types.
// The TOML parser itself rejects duplicate keys.
type strictTOML map[string]any

// Decoder implements viper.DecoderRegistry for TOML only.
func (t strictTOML) Decoder(string) (viper.Decoder, error) { return t, nil }

// Decode reads data into the receiver and, for viper, into tree.
func (t strictTOML) Decode(data []byte, tree map[string]any) error {
	if err := tomlfile.Read(data, &tree); err != nil {
		return err
	}
	maps.Copy(t, tree)
	return errors.Join(checkTree("", tree, 0)...)
}
