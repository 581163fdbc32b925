//go:build long

package doctor

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/cometbft/cometbft/p2p"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/mediantime"
	"github.com/tallystick/tallystick/node/comet/screen"
	"github.com/tallystick/tallystick/node/monitor"
	"github.com/tallystick/tallystick/node/monitor/clock"
	"github.com/tallystick/tallystick/node/monitor/liveness"
	"github.com/tallystick/tallystick/node/peers/retention"
	"github.com/tallystick/tallystick/node/setup/nodehome"
	"github.com/tallystick/tallystick/rpc/wire"
	"github.com/tallystick/tallystick/wallet/upgrade"
)

// Each case simulates a running node's responses for one problem, and checks what the doctor reports.
func TestDoctorReportsEachProblemOfARunningNode(t *testing.T) {
	t.Parallel()
	self, other := strings.Repeat("a", 40), strings.Repeat("b", 40)
	admin := crypto.Address{19: 1}
	var selfID, otherID ledger.NodeID
	if err := errors.Join(selfID.UnmarshalText([]byte(self)), otherID.UnmarshalText([]byte(other))); err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]struct {
		check string
		words string
		cause func(e *evidence)
	}{
		"all is well": {"", "", func(*evidence) {}},
		"its peers are pruned": {"chain", "`tally archive restore`", func(e *evidence) {
			e.status.CatchingUp = true
			e.report(wire.Cause{Name: wire.CausePeersPruned, Message: (&retention.Gap{Needed: 10, Earliest: 500}).String()})
			e.ready = &monitor.Health{Reasons: []string{e.status.Reason}}
		}},
		"its key was rotated, and blocks are slow": {"votes", "consensus key was rotated", func(e *evidence) {
			e.report(wire.Cause{Name: wire.CauseKeyRotated, Message: (&liveness.RotatedKey{Member: "Bank A"}).Problem()})
			e.ready = &monitor.Health{Reasons: []string{e.status.Reason}}
		}},
		"a commit is stuck": {"chain", "check the disk", func(e *evidence) {
			e.report(wire.Cause{Name: wire.CauseCommitStuck, Message: "no progress for 31s", Hint: "check the disk"})
			earlier := wire.Causes{{Name: wire.CauseCommitStuck, Message: "no progress for 30s"}}
			e.ready = &monitor.Health{Reasons: earlier.Reasons(), Causes: earlier}
		}},
		"the archive has later blocks":    {"archive", "up to 20, but this node only up to 9", func(e *evidence) { e.archive.last = 20 }},
		"the index is behind the archive": {"", "", func(e *evidence) { e.archive.last, e.metrics = 20, mustParse("tallystick_app_height 21") }},
		"a member is faulty":              {"members", "from Bank B (3 since", func(e *evidence) { e.metrics = mustParse(screen.Metric + `{member="Bank B"} 3`) }},
		"the powers are exposed": {"powers", mediantime.Advisory, func(e *evidence) {
			e.validators.Items = append(e.validators.Items, wire.Validator{Power: 11, LastSigned: e.validators.Items[0].LastSigned})
		}},
		"an upgrade removes the exposure": {"powers", "upgrade it to protocol 3", func(e *evidence) {
			e.validators = nil
			e.stored.powers = []uint64{5, 5, 6}
			e.stored.protocol = 2
		}},
		"the upgrade has just rounded the powers": {"", "", func(e *evidence) {
			e.protocol = ledger.ProtocolAllowances
			e.validators.Items = append(e.validators.Items, wire.Validator{Power: 11, LastSigned: e.validators.Items[0].LastSigned})
		}},
		"another member is being recovered": {"recovery",
			"Bank B (" + crypto.Address{19: 2}.String() + ") is pending, " +
				"and replaces its keys at 1970-01-01T00:01:00Z; confirm", func(e *evidence) {
				e.members[1].Recovery = &wire.Recovery{Effect: 60}
			}},
		"its member is being recovered": {"recovery", "Unless your organisation requested the recovery",
			func(e *evidence) { e.members[0].Recovery = &wire.Recovery{Effect: 60} }},
		"it is behind": {"chain", "others have block 9", func(e *evidence) {
			e.status.CatchingUp = true
			e.report(wire.Cause{Name: wire.CauseBehind, Message: "others have block 9"})
		}},
		"its remote signer is disconnected": {"chain", "start the validator's signer", func(e *evidence) {
			e.report(wire.Cause{Name: wire.CauseSignerFailing, Message: "its remote signer is disconnected"})
			e.status.BlockTime = uint64(e.now.Unix())
		}},
		"its failing signer halts the chain": {"chain", "once the signer works", func(e *evidence) {
			e.report(wire.Cause{Name: wire.CauseChainStalled, Message: "votes are missing from Bank A"},
				wire.Cause{Name: wire.CauseSignerFailing, Message: "its remote signer is failing (no leader)"})
			e.status.BlockTime = uint64(e.now.Add(-time.Minute).Unix())
		}},
		"the chain stands still": {"chain", "contact the operators", func(e *evidence) {
			e.report(wire.Cause{Name: wire.CauseChainStalled, Message: "votes are missing from Bank B"})
			e.status.BlockTime = uint64(e.now.Add(-time.Minute).Unix())
		}},
		"it stands before an upgrade": {"chain", "version 7", func(e *evidence) {
			e.status.Halted = "the rules of version 7 begin"
			e.ready = &monitor.Health{Reasons: []string{e.status.Halted}}
		}},
		"too few validators support the upgrade": {"versions", "would halt the chain", scheduled(upgrade.NotEnough, 10)},
		"one validator is outdated":              {"versions", "2 unsupported", scheduled(upgrade.Enough, 2)},
		"support for the upgrade is unknown":     {"versions", "unknown whether", scheduled(upgrade.Unknown, 0)},
		"enough validators support the upgrade":  {"", "", scheduled(upgrade.Enough, 0)},
		"the unsupported upgrade is skipped": {"", "", func(e *evidence) {
			scheduled(upgrade.NotEnough, 10)(e)
			e.settings.Consensus.SkipUpgrades = []uint64{900}
		}},
		"old validators without an upgrade": {"", "", func(e *evidence) { e.support = &upgrade.Support{Outcome: upgrade.NotEnough, Unsupported: 10} }},
		"an upgrade that it does not know": {"versions", "protocol version 7 (v2.0.0) is scheduled for block 900", func(e *evidence) {
			e.upgrade = &wire.Upgrade{Version: 7, Height: 900, Name: "v2.0.0"}
		}},
		"another release is installed": {"versions", "runs release v0.9.0", func(e *evidence) { e.status.Version = "v0.9.0" }},
		"its clock is wrong": {"clocks", "this machine's clock is 50s behind", func(e *evidence) {
			e.clockOffsets = map[string]time.Duration{self: -50 * time.Second}
		}},
		"another's clock is wrong": {"clocks", other + " of Bank B is 1m0s ahead", func(e *evidence) {
			e.clockOffsets = map[string]time.Duration{other: time.Minute}
		}},
		"a peer that votes is away": {"members", "since 1970-01-01T00:01:00Z", func(e *evidence) {
			e.peers, e.disconnectedAt = nil, map[string]time.Time{other: time.Unix(60, 0)}
		}},
		"another's signer is away": {"members", "of Bank B is not signing blocks: it last signed at height 2; ask its operator", func(e *evidence) {
			e.validators.Height = 2 + longWindow
			*e.validators.Items[1].LastSigned = 2
			e.voters = map[string]bool{"\x02": true}
		}},
		"two members list a validator's node": {"clocks", other + " of Bank B is", func(e *evidence) {
			key := ledger.ConsensusKey{2}
			address := key.Address()
			e.members[1].ConsensusKey, e.peers[0].ValidatorAddress = &key, new(wire.Bytes(address[:]))
			e.members[0].NodeIDs, e.clockOffsets = ledger.NodeIDs{otherID}, map[string]time.Duration{other: time.Minute}
		}},
		"two members list a disconnected node": {"members", "the node of Bank A or Bank B", func(e *evidence) {
			e.members[0].NodeIDs, e.peers = ledger.NodeIDs{selfID, otherID}, nil
		}},
		"a member in recovery lists this node": {"recovery", "confirm over a separate channel", func(e *evidence) {
			_ = os.MkdirAll(e.home.KeysDir(), 0o700) // if this fails, LoadOrGenNodeKey returns an error
			key, err := p2p.LoadOrGenNodeKey(e.home.NodeKeyFile())
			var id ledger.NodeID
			if err != nil || id.UnmarshalText([]byte(key.ID())) != nil {
				t.Errorf("the home has no node key: %v", err)
			}
			e.members[0].NodeIDs = ledger.NodeIDs{id}
			e.members[1].NodeIDs = ledger.NodeIDs{id, otherID}
			e.members[1].Recovery = &wire.Recovery{Effect: 60}
		}},
		"another's votes come late": {"", "", func(e *evidence) {
			e.validators.Height = 1 + longWindow
			*e.validators.Items[1].LastSigned = 2
			e.voters = map[string]bool{"\x02": true}
		}},
		"another votes from now on": {"", "", func(e *evidence) {
			e.validators.Height = 1000
			e.validators.Window = 100
			e.validators.Items[1].LastSigned = nil
			e.voters = map[string]bool{"\x01": true}
		}},
		"another's node is away": {"members",
			"is not signing blocks: it last signed at height 2. " +
				"None of its member's nodes is connected (last connected at 1970-01-01T00:01:00Z", func(e *evidence) {
				*e.validators.Items[1].LastSigned = 2
				e.peers, e.disconnectedAt = nil, map[string]time.Time{other: time.Unix(60, 0)}
			}},
		"it is behind, and knows of old votes only": {"chain", "others have block 9", func(e *evidence) {
			*e.validators.Items[1].LastSigned = 2
			e.status.CatchingUp = true
			e.report(wire.Cause{Name: wire.CauseBehind, Message: "others have block 9"})
		}},
		"it has not the announced key": {"votes", "the validator of Bank A uses 0x09", func(e *evidence) {
			e.members[0].ConsensusAddress, e.validators.Items[0].ConsensusAddress = wire.Bytes{9}, wire.Bytes{9}
			e.validators.Items[0].Signed, e.validators.Items[0].LastSigned = 0, nil
		}},
		"its signer has not the announced key": {"votes", "set signer.key", func(e *evidence) {
			e.settings.Signer.Listen = "127.0.0.1:26659"
			e.members[0].ConsensusAddress, e.validators.Items[0].ConsensusAddress = wire.Bytes{9}, wire.Bytes{9}
			e.validators.Items[0].Signed, e.validators.Items[0].LastSigned = 0, nil
		}},
		"another of its member's nodes votes": {"", "", func(e *evidence) { e.members[0].ConsensusAddress = wire.Bytes{9} }},
		"it stands among its own peers": {"", "", func(e *evidence) {
			e.settings.P2P.Peers = append(e.settings.P2P.Peers, self+"@bank-a.example:26656")
		}},
		"a peer that nobody lists": {"members", "awaits admission, wait", func(e *evidence) {
			e.settings.P2P.Peers = append(e.settings.P2P.Peers, strings.Repeat("c", 40)+"@bank-c.example:26656")
		}},
		"a peer whose member was removed":  {"members", "no active member lists it", func(e *evidence) { e.peers, e.members[1].Status = nil, "removed" }},
		"a peer whose member is suspended": {"members", "Bank B is suspended", func(e *evidence) { e.peers, e.members[1].Status = nil, "suspended" }},
		"its own member was removed":       {"members", "no active member lists this node", func(e *evidence) { e.peers, e.members[0].Status = nil, "removed" }},
		"its peers reject it": {"members", "reachable, but reject this node", func(e *evidence) {
			e.peers, e.absent = nil, []wire.MissingPeer{{NodeID: other, Address: "bank-b.example:26656", Rejects: true}}
		}},
		"a known member rejects it": {"members", "bank-b.example:26656 (Bank B)", func(e *evidence) {
			e.peers, e.absent = nil, []wire.MissingPeer{{NodeID: other, Address: "bank-b.example:26656", MemberName: "Bank B", Rejects: true}}
		}},
		"a peer was added without a reload": {"members", "SIGHUP", func(e *evidence) { e.peers, e.absent = nil, []wire.MissingPeer{} }},
		"a peer was moved without a reload": {"members", "SIGHUP", func(e *evidence) {
			e.peers, e.absent = nil, []wire.MissingPeer{{NodeID: other, Address: "old.example:26656"}}
		}},
		"a peer was deleted without a reload": {"members", "differs between the running node", func(e *evidence) {
			e.absent = []wire.MissingPeer{{NodeID: strings.Repeat("c", 40), Address: "bank-c.example:26656"}}
		}},
		"it is not ready for a reason": {"readiness", "the receipt index", func(e *evidence) {
			e.ready = &monitor.Health{Reasons: []string{"the receipt index is at height 3 of 9"}}
		}},
		"it does not answer":  {"answers", "refused", func(e *evidence) { e.serverErrors = []serverError{{"metrics", errors.New("connection refused")}} }},
		"it wants an API key": {"answers", "API key", func(e *evidence) { e.serverErrors = []serverError{{"JSON-RPC", &client.Error{Name: "keyMissing"}}} }},
		"its certificate names another": {"answers", "TLS", func(e *evidence) {
			e.settings.RPC.TLSCert = "cert.pem"
			e.serverErrors = []serverError{{"JSON-RPC", errors.New("x509: certificate is valid for bank")}}
		}},
	} {
		t.Run(name, func(t *testing.T) {
			home := nodehome.Dir(t.TempDir())
			if err := nodehome.WriteJSON(home.MemberFile(), 0o600, nodehome.Organisation{Name: "Bank A", Admin: admin}); err != nil {
				t.Fatal(err)
			}
			signed, others := uint64(8), uint64(8)
			e := &evidence{home: home, now: time.Now(), version: "v1.0.0", running: true, settings: config.Default(), responses: responses{
				ready: &monitor.Health{OK: true},
				status: &wire.Status{
					BlockTime:        uint64(time.Now().Add(-time.Minute).Unix()),
					Height:           9,
					NodeID:           self,
					Version:          "v1.0.0",
					ValidatorAddress: wire.Bytes{1},
					Protocols:        []uint64{1},
				},
				members: []wire.Member{
					{Member: admin, Name: "Bank A", Status: "active", Power: 10, ConsensusAddress: wire.Bytes{1}, NodeIDs: ledger.NodeIDs{selfID}},
					{
						Member:           crypto.Address{19: 2},
						Name:             "Bank B",
						Status:           "active",
						Power:            10,
						ConsensusAddress: wire.Bytes{2},
						NodeIDs:          ledger.NodeIDs{otherID},
					},
				},
				peers: []wire.Peer{{NodeID: other}},
				validators: &wire.Validators{Height: 9, Window: 9, TotalPower: 20, Items: []wire.Validator{
					{Member: &admin, Name: "Bank A", ConsensusAddress: wire.Bytes{1}, Power: 10, Signed: 8, LastSigned: &signed},
					{Member: &crypto.Address{19: 2}, Name: "Bank B", ConsensusAddress: wire.Bytes{2}, Power: 10, Signed: 8, LastSigned: &others},
				}},
			}}
			e.settings.P2P.Peers = []string{other + "@bank-b.example:26656"}
			c.cause(e)
			r := &Report{}
			for _, check := range checks {
				if check.name == "configuration" || check.name == "genesis" || check.name == "keys" {
					continue // these checks read files that the simulated node does not have
				}
				for _, f := range check.find(e) {
					f.Check = check.name
					r.Findings = append(r.Findings, f)
				}
			}
			if c.check == "" && healthy(r) || len(r.Findings) == 1 && r.finds(c.check, c.words) {
				return
			}
			t.Errorf("want a finding of %q with %q:\n%s", c.check, c.words, r.Text())
		})
	}
}

// scheduled returns a function that adds a scheduled upgrade to the doctor's input. The examined node supports the
// upgrade.
func scheduled(outcome upgrade.Outcome, unsupported uint64) func(*evidence) {
	return func(e *evidence) {
		e.upgrade, e.support = &wire.Upgrade{Version: 1, Height: 900}, &upgrade.Support{Protocol: 1, Outcome: outcome, Unsupported: unsupported, Total: 20}
	}
}

// On a chain of three million blocks, finding a validator's last signed block must take at most 150 queries.
func TestLastSignedBlockIsFoundWithFewQueries(t *testing.T) {
	t.Parallel()
	const newest, window = 3_000_000, 100
	for _, away := range []uint64{1, 2, 3, 77, 5_000, 2_999_000, newest - window} {
		for name, votes := range map[string]func(uint64) bool{
			"each block": func(uint64) bool { return true }, "each second one": func(h uint64) bool { return h%2 == away%2 },
		} {
			asked := 0
			got := lastSigned(newest, window, func(h uint64) (bool, error) {
				asked++
				return h <= away && votes(h), nil
			})
			if got == nil || *got != away || asked > 150 {
				t.Errorf("it signed %s up to %d: found is %v, after %d questions", name, away, got, asked)
			}
		}
	}
	for name, signed := range map[string]func(uint64) (bool, error){
		"signed none":             func(uint64) (bool, error) { return false, nil },
		"signed removed ones":     func(h uint64) (bool, error) { return false, errors.New("not kept") },
		"signed what is not kept": func(h uint64) (bool, error) { return h < 10, map[bool]error{true: errors.New("not kept")}[h < 1000] },
	} {
		if got := lastSigned(newest, window, signed); got != nil {
			t.Errorf("of one that %s it is said that it signed block %d", name, *got)
		}
	}
	if got := lastSigned(50, 50, func(uint64) (bool, error) { t.Error("asked"); return true, nil }); got != nil {
		t.Errorf("on a young chain: %d", *got)
	}
}

func TestClockOffsetsAreParsedFromMetrics(t *testing.T) {
	t.Parallel()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		text := "# TYPE " + clock.Metric + " gauge\n" + clock.Metric + "{node=\"abc\"} -50.5\nother 1\n"
		if r.URL.Path == "/readyz" {
			text = `{"ok":true,"height":3,"reasons":[]}`
		}
		_, _ = w.Write([]byte(text))
	}))
	defer server.Close()
	e := &evidence{}
	if err := e.queryMetrics(t.Context(), server.URL); err != nil || !e.ready.OK || len(e.clockOffsets) != 1 ||
		e.clockOffsets["abc"] != -50500*time.Millisecond {
		t.Errorf("%v, %+v, %v", e.ready, e.clockOffsets, err)
	}
}

// The message gives the percentage of voting power that is offline, and warns if losing one more validator could halt the
// chain.
func TestDoctorReportsTheShareOfMissingVotingPower(t *testing.T) {
	t.Parallel()
	signed, early := uint64(99), uint64(2)
	for _, c := range []struct {
		missing, of int
		want        string
	}{
		{1, 4, "25% of the voting power is missing; the chain halts at a third or more, so losing one more validator could halt it"},
		{1, 7, "14% of the voting power is missing; the chain halts at a third or more"},
		{2, 7, "29% of the voting power is missing; the chain halts at a third or more, so losing one more validator could halt it"},
	} {
		e := &evidence{responses: responses{status: &wire.Status{}, voters: map[string]bool{"": true}, validators: &wire.Validators{Height: 100, Window: 100}}}
		for i := range c.of {
			v := wire.Validator{Power: 10, LastSigned: &signed}
			if i < c.missing {
				v.LastSigned = &early
			}
			e.validators.Items, e.validators.TotalPower = append(e.validators.Items, v), e.validators.TotalPower+v.Power
		}
		if got := e.costOfMissing(); got != c.want {
			t.Errorf("%d of %d are missing: %s", c.missing, c.of, got)
		}
		e.status.Reason = "a problem without a name, which may be a halt"
		if got := e.costOfMissing(); got != "unknown; the chain may be halted" {
			t.Errorf("with an unknown cause: %s", got)
		}
	}
}

func TestUnlistedPeerSuggestsAForkOnlyIfHistoriesDiffer(t *testing.T) {
	for metrics, want := range map[string]bool{"": false, "tallystick_diverged_peers 1\n": true} {
		e := &evidence{home: nodehome.Dir(t.TempDir()), responses: responses{metrics: mustParse(metrics)}}
		if remedy := e.unlistedPeerRemedy("a"); strings.Contains(remedy, "forks.md") != want {
			t.Errorf("with the metrics %q: %s", metrics, remedy)
		}
	}
}
