package surface

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/pelletier/go-toml/v2"

	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/api/webhook"
	"github.com/tallystick/tallystick/rpc/apikey"
	"github.com/tallystick/tallystick/rpc/feed"
	"github.com/tallystick/tallystick/test/compat/released"
)

// Each old release's settings must load to the same values, whether they come from a file, the
// defaults or the environment.
func TestSettingsOfEarlierReleasesStillLoadToTheSameValues(t *testing.T) {
	checkStored(t, Settings, func(r released.Release) (changes []string) {
		// A subtest, so that one release's environment variables are unset before the next.
		t.Run(r.Name, func(t *testing.T) { changes = changedSettings(t, r) })
		return changes
	})
}

func changedSettings(t *testing.T, r released.Release) []string {
	// The old release generated both TOML files, and each lists every setting.
	standard, full := flat(t, Source(t, r, "config/testdata/default.toml")), flat(t, Source(t, r, "config/testdata/full.toml"))
	const noKeys = "# all defaults\n"
	var changes []string
	for _, c := range []struct {
		how  string
		file string
		want map[string]any
	}{
		{"in a file", string(Source(t, r, "config/testdata/full.toml")), full},
		{"in a file of defaults", string(Source(t, r, "config/testdata/default.toml")), standard},
		{"by default", noKeys, standard},
	} {
		changes = append(changes, different(t, c.how, c.file, c.want)...)
	}
	for key, value := range full {
		if strings.HasPrefix(key, "comet.") {
			delete(full, key) // comet.* settings cannot be set through environment variables
			continue
		}
		text := fmt.Sprint(value)
		if list, is := value.([]any); is {
			items := make([]string, len(list))
			for i, item := range list {
				items[i] = fmt.Sprint(item)
			}
			text = strings.Join(items, ",")
		}
		t.Setenv("TALLY_"+strings.ToUpper(strings.ReplaceAll(key, ".", "_")), text)
	}
	return append(changes, different(t, "in the environment", noKeys, full)...)
}

// different loads a configuration file, and lists the settings that differ from the expected values.
func different(t *testing.T, how, file string, want map[string]any) []string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "config.toml")
	if err := os.WriteFile(path, []byte(file), 0o600); err != nil {
		t.Fatal(err)
	}
	shown, err := config.Show(path)
	if err != nil {
		reason := strings.ReplaceAll(strings.ReplaceAll(err.Error(), path, "config.toml"), "\n", " ")
		return []string{"set " + how + ", what was right is refused: " + reason}
	}
	got := map[string]any{}
	for _, s := range shown {
		got[s.Key] = flat(t, []byte("value = "+s.Value))["value"]
	}
	var changes []string
	for _, key := range slices.Sorted(maps.Keys(want)) {
		if value, there := got[key]; !there {
			changes = append(changes, fmt.Sprintf("%s: the setting is gone", key))
		} else if !reflect.DeepEqual(value, want[key]) {
			changes = append(changes, fmt.Sprintf("%s: set %s it was %v, and is %v", key, how, want[key], value))
		}
	}
	return changes
}

// flat lists the values of a TOML file by their dotted keys.
func flat(t *testing.T, text []byte) map[string]any {
	t.Helper()
	var tree map[string]any
	if err := toml.Unmarshal(text, &tree); err != nil {
		t.Fatal(err)
	}
	found := map[string]any{}
	var add func(prefix string, tree map[string]any)
	add = func(prefix string, tree map[string]any) {
		for key, value := range tree {
			if table, is := value.(map[string]any); is {
				add(prefix+key+".", table)
				continue
			}
			found[prefix+key] = value
		}
	}
	add("", tree)
	return found
}

func TestAPIKeyAndWebhookFilesOfEarlierReleasesLoadToTheSameValues(t *testing.T) {
	var changes []string
	hash := apikey.HashOf("a secret")
	keys, err := apikey.Parse(fmt.Appendf(nil, `
[[key]]
name = "bank-a.back_office"
scopes = ["read", "submit", "admin"]
sha256 = "%s"
rate = 200
burst = 400

[[key]]
name = "reader"
scopes = ["read"]
sha256 = "%s"
`, hash, apikey.HashOf("another")))
	want := []apikey.Key{
		{Name: "bank-a.back_office", Scopes: apikey.Read | apikey.Submit | apikey.Admin, Hash: hash, Rate: 200, Burst: 400},
		{Name: "reader", Scopes: apikey.Read, Hash: apikey.HashOf("another")},
	}
	if err != nil || !reflect.DeepEqual(keys, want) {
		changes = append(changes, fmt.Sprintf("a file of API keys is read as %+v, %v", keys, err))
	}

	dir := t.TempDir()
	account := crypto.Address{19: 1}
	reference := "INV-1"
	from := ledger.Height(5)
	err = errors.Join(os.WriteFile(filepath.Join(dir, "secret"), []byte("0123456789abcdef\n"), 0o600),
		os.WriteFile(filepath.Join(dir, "webhooks.toml"), fmt.Appendf(nil, `
[[webhook]]
name = "payments"
url = "https://bank-a.example/hook"
secret_file = "secret"
kind = "receipts"
account = "%[1]s"
asset = "%[1]s"
member = "%[1]s"
reference = "INV-1"
from = 5

[[webhook]]
name = "blocks"
url = "http://127.0.0.1:9000/"
secret_file = "secret"
kind = "newBlocks"
`, account), 0o600))
	if err != nil {
		t.Fatal(err)
	}
	secret := []byte("0123456789abcdef")
	hooks, err := webhook.Load(filepath.Join(dir, "webhooks.toml"))
	expected := []webhook.Hook{
		{Name: "payments", URL: "https://bank-a.example/hook", Secret: secret, From: &from,
			Filter: feed.Filter{Account: &account, Asset: &account, Member: &account, Reference: &reference}},
		{Name: "blocks", URL: "http://127.0.0.1:9000/", Secret: secret, Blocks: true},
	}
	if err != nil || !reflect.DeepEqual(hooks, expected) {
		changes = append(changes, fmt.Sprintf("a file of webhooks is read as %+v, %v", hooks, err))
	}
	Check(t, Files, changes)
}
