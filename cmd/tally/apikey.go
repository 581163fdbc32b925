package main

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/crypto/pasted"
	"github.com/tallystick/tallystick/internal/textfile"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/apikey"
)

// apiKey is the JSON output for one API key.
type apiKey struct {
	Name     string           `json:"name"`
	Scopes   []string         `json:"scopes"`
	SHA256   string           `json:"sha256"`
	Rate     int              `json:"rate,omitempty"`
	Burst    int              `json:"burst,omitempty"`
	Accounts []crypto.Address `json:"accounts,omitempty"` // omitted for an unbound key
	Expires  time.Time        `json:"expires,omitzero"`
	Expired  bool             `json:"expired,omitempty"`
	Secret   string           `json:"secret,omitempty"` // shown once
	Entry    string           `json:"entry,omitempty"`  // TOML for the keys file
	File     string           `json:"file,omitempty"`   // the file that the entry was added to or removed from

	Operations []string `json:"operations,omitempty"` // omitted if the key has no list
	apikey.Limits
}

// apiKeyFlags describe a new key.
type apiKeyFlags struct {
	name, expires    string
	scopes, accounts []string
	rate, burst      int
	operations       []string
	limits           apikey.Limits
}

func newAPIKeyNew() *cobra.Command {
	c := &cobra.Command{
		Use:   "new",
		Short: "Generate an API key for a client of the node",
		Long: "Generate a random API key and show it once, together with its entry for the file named by rpc.keys_file. " +
			"The entry contains only the key's hash. With --file, the entry is appended to that file. Servers load the file within seconds of a change.\n\n" +
			"Bind a customer's key to the customer's addresses with --account. With `--account all`, the key is unbound and can read every account. " +
			"A bound key has limits by default, and can submit only a customer's operations. An unbound key has no such defaults.",
		Example: "  tally apikey new --name bank-a-backoffice --scope read,submit --account all\n" +
			"  tally apikey new --name auditor --scope read --account all --rate 20 --file /srv/tally/apikeys.toml\n" +
			"  tally apikey new --name acme --scope read,submit --account 0x70997970C51812dc3A010C7d01b50e0d17dc79C8 --expires 90d",
	}
	var f apiKeyFlags
	c.Flags().StringVar(&f.name, "name", "", "the key's `NAME` in the keys file and the log")
	c.Flags().StringSliceVar(&f.scopes, "scope", []string{"read"},
		"comma-separated `SCOPES`: read, submit (send transactions) or admin (for the operator; exempt from limits)")
	// A StringSlice flag would ignore an empty value, such as an unset shell variable.
	c.Flags().StringArrayVar(&f.accounts, "account", nil,
		"bind the key to the account with this `ADDRESS`, so that it sees no other customer's payments; can be repeated; "+
			"all makes a key for your own staff or programs, which can read the whole ledger")
	c.Flags().StringVar(&f.expires, "expires", "", "expiry `TIME`, such as 2027-01-31T12:00:00Z; "+
		"a date, which means the end of that day (UTC); or a duration, such as 90d")
	c.Flags().IntVar(&f.rate, "rate", 0, "the `NUMBER` of calls per second allowed for the key, "+
		"from all addresses together; if omitted, calls count towards the limit of the client's IP address")
	c.Flags().IntVar(&f.burst, "burst", 0, "the `NUMBER` of calls allowed in a burst; defaults to --rate")
	c.Flags().StringSliceVar(&f.operations, "operations", nil, "comma-separated `OPERATIONS` that the key can submit, "+
		"such as transfer; customer stands for payments, holds, allowances, setKeys and chooseDeposit, "+
		"and all for every operation; a bound key defaults to customer")
	limit := func(value *int, name, usage string, bound int) {
		c.Flags().IntVar(value, name, 0, fmt.Sprintf("the `NUMBER` of %s; a bound key defaults to %d", usage, bound))
	}
	limit(&f.limits.LegRate, "leg-rate", "legs and holds per second that the key can submit", apikey.CustomerLimits.LegRate)
	limit(&f.limits.MaxConnections, "max-connections", "WebSockets and HTTP requests that the key can have open at once", apikey.CustomerLimits.MaxConnections)
	limit(&f.limits.MaxSubscriptions, "max-subscriptions", "subscriptions that the key can have at once", apikey.CustomerLimits.MaxSubscriptions)
	limit(&f.limits.MaxWaiting, "max-waiting", "the key's calls that can wait for receipts at once", apikey.CustomerLimits.MaxWaiting)
	path := c.Flags().String("file", "", "the keys `FILE` to append the entry to; created if missing")
	required(c, "name", "account")
	c.PreRunE = func(*cobra.Command, []string) error { // before the check of required flags, which cannot give a hint
		if f.name != "" && len(f.accounts) == 0 {
			return exitError(exitUsage, errors.New("--account: missing"), "pass a customer's address, or `all` for a key that can read the whole ledger")
		}
		return nil
	}
	return withAction(c, func(c *cobra.Command, _ []string) error {
		key, secret, err := f.generate(c)
		if err != nil {
			return exitError(exitUsage, err, "")
		}
		out := summarizeAPIKey(key)
		out.Secret = secret
		out.Entry = key.Entry()
		out.File = *path
		text := fmt.Sprintf("key    %s\n\nThe key can access %s.\nIt is shown only once. Send it to its user over a secure channel.\n",
			secret, out.accessText())
		if *path == "" {
			return show(c, out, text+"Add this entry to the file named by rpc.keys_file:\n\n"+out.Entry)
		}
		if _, err := os.Stat(*path); errors.Is(err, fs.ErrNotExist) {
			text += "This is a new keys file. It has no effect until rpc.keys_file or explorer.keys_file names it.\n"
		}
		if err := apikey.Add(c.Context(), *path, key); err != nil {
			return exitError(exitConfig, err, "nothing was added, and the new key was discarded")
		}
		return show(c, out, text+fmt.Sprintf("The entry was added to %s. Servers that use this file accept the key within a few seconds.\n", *path))
	})
}

// generate returns a new key and its secret, after validating the entry as the node will.
func (f *apiKeyFlags) generate(c *cobra.Command) (key apikey.Key, secret string, err error) {
	secret = apikey.NewSecret()
	key = apikey.Key{Name: f.name, Hash: apikey.HashOf(secret), Rate: f.rate, Burst: cmp.Or(f.burst, f.rate), Limits: f.limits}
	if key.Scopes, err = apikey.ParseScopes(f.scopes); err != nil {
		return key, "", fmt.Errorf("--scope: %w", err)
	}
	if err := apikey.CheckName(f.name); err != nil {
		return key, "", fmt.Errorf("--name: %w", err)
	}
	if f.rate < 0 || f.burst < 0 || f.burst > 0 && f.rate == 0 {
		return key, "", errors.New("--rate and --burst must not be negative, and --burst requires --rate")
	}
	if key.Binding, err = parseKeyAccounts(f.accounts); err != nil {
		return key, "", fmt.Errorf("--account: %w", err)
	}
	if c.Flags().Changed("expires") {
		if key.Expires, err = parseKeyExpiry(f.expires, time.Now()); err != nil {
			return key, "", fmt.Errorf("--expires: %w", err)
		}
	}
	if c.Flags().Changed("operations") {
		if i := slices.Index(f.operations, "customer"); i >= 0 {
			f.operations = slices.Replace(f.operations, i, i+1, apikey.CustomerOperations...)
		}
		if i := slices.Index(f.operations, "all"); i >= 0 {
			f.operations = slices.Replace(f.operations, i, i+1, ledger.KindNames()...)
		}
		if key.Operations, err = apikey.ParseOperations(f.operations); err != nil {
			return key, "", fmt.Errorf("--operations: %w", err)
		}
	}
	for _, name := range []string{"leg-rate", "max-connections", "max-subscriptions", "max-waiting"} {
		if n, _ := c.Flags().GetInt(name); n < 1 && c.Flags().Changed(name) {
			return key, "", fmt.Errorf("--%s %d: want at least 1, or omit the flag", name, n)
		}
	}
	return key.WithDefaults(), secret, key.Validate()
}

// parseKeyAccounts parses the values of --account. Each value is an address or a comma-separated list. It returns nil
// if the only value is "all".
func parseKeyAccounts(values []string) (*apikey.Binding, error) {
	texts := strings.Split(strings.Join(values, ","), ",")
	if slices.Contains(texts, "all") {
		if len(texts) > 1 {
			return nil, errors.New("all cannot be combined with other values: give either the customer's addresses, or all for the whole ledger")
		}
		return nil, nil
	}
	var accounts []crypto.Address
	for _, text := range texts {
		if strings.TrimSpace(text) == "" {
			return nil, errors.New("an address is empty: give the customer's address, and check for an unset shell variable")
		}
		account, err := pasted.Address(text)
		if err != nil {
			return nil, err
		}
		accounts = append(accounts, account)
	}
	return apikey.Bind(accounts...), nil
}

// parseKeyExpiry parses --expires, and returns a time after now.
func parseKeyExpiry(text string, now time.Time) (time.Time, error) {
	t, err := time.Parse(time.RFC3339, text)
	if day, dayErr := time.Parse(time.DateOnly, text); dayErr == nil {
		t = day.AddDate(0, 0, 1)
	} else if d, durationErr := config.ParsePeriod(text); durationErr == nil {
		t = now.Add(d).Truncate(time.Second)
	} else if isAmbiguousPeriod(durationErr) {
		return t, fmt.Errorf("%q %w", text, durationErr)
	} else if err != nil {
		return t, errors.New("want a time with a UTC offset (2027-01-31T12:00:00Z), a date (2027-01-31) or a duration (90d, 12h)")
	}
	if t = t.UTC(); !t.After(now) {
		return t, fmt.Errorf("%s is not in the future", t.Format(time.RFC3339))
	}
	if t.Year() > 9999 {
		return t, errors.New("the time is too far ahead: omit the flag for a key that never expires")
	}
	return t, nil
}

func newAPIKeyRevoke() *cobra.Command {
	c := &cobra.Command{
		Use:   "revoke NAME",
		Short: "Remove an API key from a keys file",
		Long: "Remove a key's entry from a keys file. The other entries, the comment lines, and the file's owner and permissions are kept.\n\n" +
			revocationAdvice,
		Example: "  tally apikey revoke acme --file /srv/tally/apikeys.toml",
	}
	path := c.Flags().String("file", "", "the keys `FILE` that contains the key")
	required(c, "file")
	return withAction(c, func(c *cobra.Command, arguments []string) error {
		if err := apikey.CheckName(arguments[0]); err != nil {
			return exitError(exitUsage, err, "give the name that `tally apikey list` shows")
		}
		key, err := apikey.Revoke(c.Context(), *path, arguments[0])
		if errors.Is(err, apikey.ErrNoSuchKey) {
			return exitError(exitFailed, err, "`tally apikey list` shows the names")
		}
		if err != nil {
			return exitError(exitConfig, err, "the key was not revoked")
		}
		out := summarizeAPIKey(key)
		out.File = *path
		return show(c, out, fmt.Sprintf("Removed the key %s from %s.\n\n%s\n", key.Name, *path, revocationAdvice))
	})
}

const revocationAdvice = "Servers that use the file reject the key within a few seconds, and close its connections. " +
	"If other servers have a copy of the file, revoke the key there too."

func newAPIKeyList() *cobra.Command {
	c := &cobra.Command{
		Use:     "list FILE",
		Short:   "List the API keys in a keys file",
		Example: "  tally apikey list /srv/tally/apikeys.toml",
	}
	return withAction(c, func(c *cobra.Command, arguments []string) error {
		text, err := textfile.Read(arguments[0], apikey.MaxFileBytes)
		if err != nil {
			return exitError(exitConfig, err, "")
		}
		keys, err := apikey.Parse(text)
		if err != nil {
			return exitError(exitConfig, fmt.Errorf("%s:\n%w", arguments[0], err), "")
		}
		list, table := []apiKey{}, strings.Builder{}
		for _, k := range keys {
			k = k.WithDefaults()
			summary := summarizeAPIKey(k)
			list = append(list, summary)
			limit := "limited by IP address"
			switch {
			case k.Scopes.Has(apikey.Admin):
				limit = "no limit"
			case k.Rate != 0:
				limit = fmt.Sprintf("%d per second, burst %d", k.Rate, k.Burst)
			}
			access := append([]string{summary.accessText()}, k.Restrictions()...)
			fmt.Fprintf(&table, "%-32s %-18s %-28s %s\n", k.Name, k.Scopes, limit, strings.Join(access, "; "))
		}
		return show(c, list, table.String())
	})
}

func summarizeAPIKey(k apikey.Key) apiKey {
	return apiKey{
		Name: k.Name, Scopes: k.Scopes.Names(), SHA256: k.Hash.String(), Rate: k.Rate, Burst: k.Burst,
		Accounts: k.Binding.Accounts(), Expires: k.Expires, Expired: k.Expired(time.Now()),
		Operations: k.Operations.Names(), Limits: k.Limits,
	}
}

// accessText describes the key's accounts and expiry.
func (k apiKey) accessText() string {
	text := "all accounts"
	if k.Accounts != nil {
		text = "only " + joinItems(k.Accounts, ", ", crypto.Address.String)
	}
	switch {
	case k.Expired:
		return text + " (expired at " + k.Expires.Format(time.RFC3339) + ")"
	case !k.Expires.IsZero():
		return text + " until " + k.Expires.Format(time.RFC3339)
	}
	return text
}
