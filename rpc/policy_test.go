package rpc

import (
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/rpc/apikey"
	"github.com/tallystick/tallystick/rpc/eth"
	"github.com/tallystick/tallystick/rpc/jsonrpc"
	"github.com/tallystick/tallystick/rpc/native"
)

// declaredPolicies returns the policy of every method and subscription kind that the server serves.
func declaredPolicies(t *testing.T) map[string]apikey.Policy {
	policies := map[string]apikey.Policy{}
	for _, m := range newHarness(t, jsonrpc.Options{}).Methods() {
		policies[m.Name] = m.Bound.Policy()
	}
	for kind, policy := range native.SubscriptionPolicies() {
		policies[fmt.Sprintf("ledger_subscribe(%q)", kind)] = policy
	}
	for kind, policy := range eth.SubscriptionPolicies() {
		policies[fmt.Sprintf("eth_subscribe(%q)", kind)] = policy
	}
	return policies
}

func TestEveryMethodDeclaresAnAccessPolicyForCustomerAPIKeys(t *testing.T) {
	for name, policy := range declaredPolicies(t) {
		if policy == apikey.Undeclared {
			t.Errorf("%s does not declare what a bound key gets: see rpc/jsonrpc/bound.go", name)
		}
	}
}

func TestAccessPolicyTableInDocsIsUpToDate(t *testing.T) {
	policies := declaredPolicies(t)
	table := "| Policy | Methods and subscriptions |\n| --- | --- |\n"
	for _, policy := range []apikey.Policy{apikey.Allowed, apikey.Checked, apikey.Filtered, apikey.Denied} {
		names := slices.DeleteFunc(slices.Sorted(maps.Keys(policies)), func(name string) bool { return policies[name] != policy })
		table += fmt.Sprintf("| %s | `%s` |\n", policy, strings.Join(names, "`, `"))
	}
	const (
		path  = "../docs/reference/bound-keys.md"
		begin = "<!-- begin policies -->\n"
		end   = "<!-- end policies -->"
	)
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	head, rest, _ := strings.Cut(string(text), begin)
	_, tail, found := strings.Cut(rest, end)
	if !found {
		t.Fatalf("%s has no place for the table of policies", path)
	}
	golden(t, path, []byte(head+begin+table+end+tail))
}

// BenchmarkBalanceByKey alternates between a bound and an unbound key, and reports the ratio of their median
// times. The target is at most 1.1. There is no network and the state is in memory, so a real node's ratio is
// closer to 1. The bound key has an expiry and the maximum number of accounts.
func BenchmarkBalanceByKey(b *testing.B) {
	accounts := slices.Repeat([]crypto.Address{alice}, apikey.MaxAccounts)
	for i := range accounts {
		accounts[i][0] += byte(i)
	}
	h := newHarness(b, jsonrpc.Options{Access: jsonrpc.Access{KeysRequired: true, Keys: []apikey.Key{
		{Scopes: apikey.Read, Hash: apikey.HashOf("unbound")},
		{Scopes: apikey.Read, Hash: apikey.HashOf("bound"), Binding: apikey.Bind(accounts...), Expires: time.Now().Add(time.Hour)},
	}}})
	for method, second := range map[string]any{"ledger_getBalance": h.node.net.Settlement, "eth_getBalance": "latest"} {
		b.Run(method, func(b *testing.B) {
			body, times := request(method, alice, second), map[string][]time.Duration{}
			for b.Loop() {
				for _, secret := range []string{"unbound", "bound", "bound", "unbound"} {
					start := time.Now()
					w := h.as(secret, body)
					times[secret] = append(times[secret], time.Since(start))
					if !strings.Contains(w.Body.String(), `"result"`) {
						b.Fatal(w.Body)
					}
				}
			}
			median := func(secret string) float64 {
				slices.Sort(times[secret])
				return float64(times[secret][len(times[secret])/2])
			}
			b.ReportMetric(median("unbound"), "ns/op")
			b.ReportMetric(median("bound")/median("unbound"), "bound/unbound")
		})
	}
}
