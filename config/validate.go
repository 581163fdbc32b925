package config

import (
	"errors"
	"fmt"
	"maps"
	"math"
	"net/netip"
	"regexp"
	"slices"
	"unicode/utf8"
)

// Validate reports all invalid values, one per line, each with its key and the expected form.
func (c Config) Validate() error {
	return c.validate(nil)
}

// validate is like Validate, but names a setting by its variable if its source is the environment.
func (c Config) validate(sources map[string]Source) error {
	var problems []error
	for _, s := range c.settings() {
		if err := s.check(); err != nil {
			problems = append(problems, fmt.Errorf("%s = %w", s.subject(sources[s.name]), err))
		}
	}
	if len(problems) == 0 {
		problems = append(problems, c.conflicts()...)
	}
	problems = append(problems, checkTree("comet", c.Comet, 1)...)
	return errors.Join(problems...)
}

// conflicts reports values that are valid individually but not together.
func (c Config) conflicts() (problems []error) {
	report := func(format string, args ...any) { problems = append(problems, fmt.Errorf(format, args...)) }
	const envelopeBytes = 4096
	if need := 2*c.Mempool.MaxTxBytes + envelopeBytes; c.RPC.MaxBodyBytes < need {
		report("rpc.max_body_bytes = %d: want at least %d, so that a transaction of mempool.max_tx_bytes fits in hexadecimal",
			c.RPC.MaxBodyBytes, need)
	}
	least := pendingBytes(c.Mempool.MaxTxBytes)
	for _, q := range []struct {
		key   string
		bytes int64
		orNot string // the alternative, for the message
	}{
		{"mempool.max_bytes", c.Mempool.MaxBytes, ""},
		{"mempool.account_bytes", c.Mempool.AccountBytes, "0 or "}, {"mempool.member_bytes", c.Mempool.MemberBytes, "0 or "},
	} {
		if q.bytes < least && (q.bytes != 0 || q.orNot == "") {
			report("%s = %d: want %sat least %d, so that a transaction of mempool.max_tx_bytes fits",
				q.key, q.bytes, q.orNot, least)
		}
	}
	if (c.RPC.TLSCert == "") != (c.RPC.TLSKey == "") {
		report("rpc.tls_cert = %q, rpc.tls_key = %q: set both to enable TLS, or neither", WithoutPassword(c.RPC.TLSCert), WithoutPassword(c.RPC.TLSKey))
	}
	if (c.Signer.Listen == "") != (c.Signer.Key == "") || c.Signer.Listen == "" && c.Signer.ID != "" {
		report("signer.listen = %q, signer.key = %q: set both to use a remote signer, or leave all of [signer] empty", c.Signer.Listen, c.Signer.Key)
	}
	if c.RPC.Burst != 0 && c.RPC.Rate == 0 {
		report("rpc.burst = %d: set rpc.rate too, or set rpc.burst to 0", c.RPC.Burst)
	}
	if c.Explorer.AddressBook != "" && len(c.Explorer.AddressBookViewers) == 0 && c.ExplorerKeysFile() == "" {
		report("explorer.address_book = %q: set explorer.address_book_viewers to the networks that may see the names, or set explorer.keys_file",
			WithoutPassword(c.Explorer.AddressBook))
	}
	if keep, _ := ParseKeep(c.Storage.Keep); keep != (Keep{}) && c.Snapshot.Interval == 0 {
		report("storage.keep = %q: pruning requires snapshots, so snapshot.interval must not be 0s", c.Storage.Keep)
	}
	listeners := []struct{ key, address string }{
		{"p2p.listen", c.P2P.Listen}, {"rpc.listen", c.RPC.Listen}, {"metrics.listen", c.Metrics.Listen},
		{"explorer.listen", c.Explorer.Listen}, {"signer.listen", c.Signer.Listen},
	}
	for i, a := range listeners {
		for _, b := range listeners[:i] {
			if collide(a.address, b.address) {
				report("%s = %q: the port is already used by %s, %q", a.key, a.address, b.key, b.address)
			}
		}
	}
	return problems
}

// pendingBytes duplicates app.PendingBytes. A test in package node checks that they agree.
func pendingBytes(length int) int64 { return 1280 + 4*int64(length) }

// collide reports whether two listen addresses conflict, so that a process cannot bind both.
func collide(a, b string) bool {
	hostA, portA, okA := splitAddress(a)
	hostB, portB, okB := splitAddress(b)
	if !okA || !okB || portA != portB || portA == 0 {
		return false
	}
	return hostA == hostB || everyInterface(hostA) || everyInterface(hostB)
}

func everyInterface(host string) bool {
	ip, err := netip.ParseAddr(host)
	return err == nil && ip.IsUnspecified()
}

// plainName matches unambiguous keys: upper case and dots are not allowed.
var plainName = regexp.MustCompile(`^[a-z0-9_-]{1,100}$`)

// maxDepth limits the nesting of tables and arrays.
const maxDepth = 16

// checkTree reports invalid names and unsupported value types under path.
func checkTree(path string, tree map[string]any, depth int) []error {
	var problems []error
	for _, name := range slices.Sorted(maps.Keys(tree)) {
		if !plainName.MatchString(name) {
			problems = append(problems, fmt.Errorf(
				"%s: want a key of lower-case letters, digits, _ and - only", joined(path, fmt.Sprintf("%q", name))))
			continue
		}
		problems = append(problems, checkValue(joined(path, name), tree[name], depth)...)
	}
	return problems
}

func checkValue(path string, value any, depth int) []error {
	if depth > maxDepth {
		return []error{fmt.Errorf("%s: want at most %d levels of nested tables or arrays", path, maxDepth)}
	}
	const form = "a string, a whole number, a finite number, true or false, an array or a table"
	good := true
	switch v := value.(type) {
	case bool, int64:
	case string:
		good = utf8.ValidString(v)
	case float64:
		good = !math.IsNaN(v) && !math.IsInf(v, 0)
	case map[string]any:
		return checkTree(path, v, depth+1)
	case []any:
		var problems []error
		for i, item := range v {
			problems = append(problems, checkValue(fmt.Sprintf("%s[%d]", path, i), item, depth+1)...)
		}
		return problems
	default:
		good = false
	}
	if !good {
		return []error{fmt.Errorf("%s = %w", path, wrong(value, form))}
	}
	return nil
}

// joined returns the dotted name of a key in the table at path, which is "" for the top level.
func joined(path, name string) string {
	if path == "" {
		return name
	}
	return path + "." + name
}

// CheckAddress returns an error unless other nodes can dial address.
func CheckAddress(address string) error {
	if !goodDial(address) {
		return fmt.Errorf("%q: want %s", address, dialForm)
	}
	return nil
}
