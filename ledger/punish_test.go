package ledger_test

import (
	"testing"

	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/ledgertest"
)

// accuse applies a block with evidence that member m3 double-signed at the given height, and checks the block's events.
func (s *scene) accuse(offence ledger.Height, events string) {
	s.t.Helper()
	if ignored, err := ledger.ReadPunished(s.State, ledgertest.ConsensusKey("m3").Address(), offence); err != nil || ignored != (events == "") {
		s.t.Errorf("ReadPunished returns %t, %v for an offence at height %d that causes the events %q", ignored, err, offence, events)
	}
	block := ledger.Block{
		Time:           s.Time + 1,
		Evidence:       []ledger.ConsensusAddress{ledgertest.ConsensusKey("m3").Address()},
		OffenceHeights: []ledger.Height{offence},
	}
	s.wantEvents(s.ApplyBlock(s.t, block).Events, events)
}

func (s *scene) restorePower() {
	s.t.Helper()
	s.Pass(s.t, &ledger.SetPowerAction{Member: addr("m3"), Power: million})
	s.Settle(s.t)
}

func TestDoubleSigningOffenceIsPunishedOnlyOnce(t *testing.T) {
	s := sceneAt(t, ledger.ProtocolGrowthLimit, equal(4)...)
	s.Wait(t, 1)
	s.accuse(1, "validatorPunished")
	punished := s.Height
	s.restorePower()
	s.accuse(1, "")
	s.accuse(punished+1, "") // also ignored: this offence occurred just before the punishment took effect
	s.accuse(s.Height, "validatorPunished")
	s.restorePower()
	s.accuse(punished+2, "")
}

func TestOffencePunishedBeforeTheUpgradeIsNotPunishedAgain(t *testing.T) {
	s := newScene(t)
	s.Wait(t, 1)
	s.accuse(1, "validatorPunished")
	s.restorePower()
	s.accuse(1, "validatorPunished") // protocol 3 punishes an offence twice; old blocks must still replay that way
	s.upgradeTo4()
	s.wantRecords("punishment/", 1)
	s.restorePower()
	s.accuse(1, "")
	s.accuse(s.Height, "validatorPunished")
}
