//go:build long

package web

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/tallystick/tallystick/explorer/explorertest"
	"github.com/tallystick/tallystick/explorer/explorertest/indextest"
	"github.com/tallystick/tallystick/explorer/query"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/ledgertest"
)

// stalledIndex is a query.Follower that cannot reach its node.
type stalledIndex struct{}

func (stalledIndex) Head() ledger.Height { return 0 }
func (stalledIndex) Problem() string     { return "its node is unreachable" }

func TestValidatorPagesShowOutages(t *testing.T) {
	chain := explorertest.New(t, 5)
	chain.Vote(5, 10)
	chain.Vote(1, 300)
	chain.Vote(6, 10, "m1", "m2") // m2 has little voting power, so six missed votes are not yet an outage
	chain.RotateKey("m1", "new", 10, "m1")
	chain.Vote(6, 10, "new")
	db := explorertest.SQLite(t).Open(t)
	indextest.Update(t, db, chain)
	pathOf := func(key string) string {
		return fmt.Sprintf("/validators/0x%x", [20]byte(ledgertest.ConsensusKey(key).Address()))
	}
	const unknown = "The state of the validators is unknown since"
	pages := newPages(query.New(db, nil))
	for path, texts := range map[string][]string{
		"/validators": {"100%", "25.00%", ">down<", "ongoing", "key replaced or removed", "network halted"},
		pathOf("new"): {"25.00%", "has been down since", "2027-01-15T08:06:00Z", "2027-01-15T08:07:10Z", "1 minute 10 seconds"},
		pathOf("m2"):  {"100%", "For another 5 minutes the network was halted"},

		"/members/" + ledgertest.Address("m1").String(): {"25.00%", "down since", "excluding 5 minutes"},
	} {
		page := get(pages, path).Body.String()
		for _, text := range texts {
			if !strings.Contains(page, text) {
				t.Errorf("%s lacks %q", path, text)
			}
		}
		if strings.Contains(page, unknown) {
			t.Errorf("%s reports that the index is behind", path)
		}
	}
	if !strings.Contains(get(newPages(query.New(db, stalledIndex{})), "/validators").Body.String(), unknown) {
		t.Error("a stalled index does not report that the validators' state is unknown")
	}
}

func TestDecidedProposalShowsNoCountFromTodaysMembers(t *testing.T) {
	chain := explorertest.New(t, 6)
	chain.Decide(&ledger.SuspendMemberAction{Member: ledgertest.Address("m3")}) // m3 is one of the three that vote yes
	pages := pagesAndAPI(indextest.Indexed(t, explorertest.SQLite(t), chain))
	expect(t, pages, "/proposals/1", http.StatusOK, "3 yes, 0 no, 0 veto.", "!required")
	expect(t, pages, "/proposals", http.StatusOK, `"Yes votes" class="right">3<`)
	expect(t, pages, "/api/v1/proposals/1", http.StatusOK, `"yes":2`, `"active":3`)
}

func TestMemberPageListsItsVotes(t *testing.T) {
	chain := explorertest.New(t, 7)
	chain.Decide(&ledger.ResolutionAction{Text: "We agree."})
	pages := newPages(indextest.Indexed(t, explorertest.SQLite(t), chain))
	expect(t, pages, "/members/"+addressOf("m2"), http.StatusOK, `href="/proposals/1"`, "chip-yes", "!did not vote")
	expect(t, pages, "/members/"+addressOf("m0"), http.StatusOK, `href="/proposals/1"`, "!chip-yes", "did not vote")
}

func TestPagesReportAMissingVoteOnlyIfTheMemberCouldVote(t *testing.T) {
	chain := explorertest.New(t, 6)
	chain.Decide(&ledger.ResolutionAction{Text: "Old"})
	chain.Decide(&ledger.AdmitMemberAction{Admin: ledgertest.Address("newcomer"), Name: "Newcomer"})
	later := &ledger.Propose{Actions: ledger.ActionList{&ledger.ResolutionAction{Text: "Later"}}, VotingPeriod: 3600, Delay: 9000}
	chain.Apply(chain.Sign("m1", later, ""))
	db := explorertest.SQLite(t).Open(t)
	indextest.Update(t, db, chain)
	pages, newcomer := newPages(query.New(db, nil)), "/members/"+addressOf("newcomer")
	expect(t, pages, newcomer, http.StatusOK, "not a member then", "not yet voted", "!did not vote")
	expect(t, pages, "/proposals/3", http.StatusOK, "Not yet voted")

	for _, m := range []string{"m0", "m2"} {
		chain.Apply(chain.Sign(m, &ledger.CastVote{Proposal: 3, Choice: ledger.ChoiceYes}, ""))
	}
	indextest.Update(t, db, chain)
	expect(t, pages, newcomer, http.StatusOK, "did not vote", "!not yet voted")
	expect(t, pages, "/proposals/3", http.StatusOK, "takes effect after its delay", "!Not yet voted")
}
