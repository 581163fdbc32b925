package genesis

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/setup/card"
)

func foundedAt(t *testing.T, protocol uint64) []byte {
	t.Helper()
	f := testFounding(t)
	f.Protocol = protocol
	document, err := f.Document()
	if err != nil {
		t.Fatal(err)
	}
	return document
}

// Releases 0.1.0 and 0.2.0 reject a document that has app_state.protocol.
func TestGenesisOmitsTheProtocolFieldForProtocol1(t *testing.T) {
	standard := foundedAt(t, 0)
	if bytes.Contains(standard, []byte(`"protocol"`)) || !bytes.Equal(standard, foundedAt(t, ledger.FirstProtocol)) {
		t.Errorf("the default document names a protocol, or differs from that of protocol 1:\n%s", standard)
	}
	for _, protocol := range ledger.Protocols() {
		g, err := Parse(foundedAt(t, protocol))
		if err != nil {
			t.Fatal(err)
		}
		report, err := g.report()
		if err != nil {
			t.Fatal(err)
		}
		if app, reported := g.Doc.ConsensusParams.Version.App, report.Protocol; app != protocol || reported != protocol {
			t.Errorf("protocol %d: the application version is %d, and the report says %d", protocol, app, reported)
		}
	}
}

func TestGenesisIsRejectedIfItsAppVersionAndProtocolDiffer(t *testing.T) {
	document := string(foundedAt(t, 3))
	for _, c := range []struct{ old, new, want string }{
		{`"app": "3"`, `"app": "1"`, "version.app: is 1, but app_state.protocol is 3"},
		{`"protocol": 3,`, ``, "version.app: is 3, but app_state.protocol is 1"},
		{`"app": "3"`, fmt.Sprintf(`"app": "%d"`, ledger.Protocol+1), "install a newer release"},
	} {
		if _, err := Parse([]byte(strings.Replace(document, c.old, c.new, 1))); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s changed to %q: error %v, want %q", c.old, c.new, err, c.want)
		}
	}
}

func TestOddNumberedVotingPowersAreRejectedFromProtocol3Onwards(t *testing.T) {
	for _, protocol := range ledger.Protocols() {
		f, memberless := testFounding(t), testSpec(t)
		f.Cards = append(f.Cards, testCard(t, 'e', func(c *card.Card, _ *card.Keys) { c.Power++ }))
		memberless.Validators[0].Power |= 1
		f.Protocol, memberless.Ledger.Protocol = protocol, protocol
		for want, document := range map[string]func() ([]byte, error){
			"`tally member card --power 1000002`": f.Document,
			"validators[0].power":                 memberless.Document,
		} {
			_, err := document()
			if rejected := err != nil; rejected != (protocol >= ledger.ProtocolAllowances) || rejected && !strings.Contains(err.Error(), want) {
				t.Errorf("protocol %d: error %v, want %q only from protocol 3", protocol, err, want)
			}
		}
	}
}
