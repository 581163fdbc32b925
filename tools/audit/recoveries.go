package audit

import (
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

// RecoveryStep is the start, a postponement or the end of an admin key recovery. A report lists steps rather than
// whole recoveries, because the audited range can begin or end while a recovery is pending.
type RecoveryStep struct {
	Height ledger.Height   `json:"height"`
	Time   ledger.UnixTime `json:"time"`
	Member crypto.Address  `json:"member"`
	Step   string          `json:"step"` // started, postponed or ended

	Threshold uint64             `json:"threshold,omitempty"` // the new threshold; set if started
	Keys      []ledger.Key       `json:"keys,omitempty"`      // the new keys; set if started
	Effect    ledger.UnixTime    `json:"effect,omitempty"`    // when the keys are due to be replaced; set unless ended
	Cause     ledger.RecoveryEnd `json:"cause,omitempty"`     // set if ended
}

// listRecoveries adds the recovery steps among events of the last verified block.
func (r *Report) listRecoveries(events []ledger.Event) {
	for i := range events {
		e := &events[i]
		var s RecoveryStep
		switch e.Type {
		case ledger.EventRecoveryStarted:
			keys, _ := ledger.ParseKeys(e.Keys) // the ledger wrote the text
			s = RecoveryStep{Step: "started", Threshold: e.Number, Keys: keys, Effect: e.Until}
		case ledger.EventRecoveryPostponed:
			s = RecoveryStep{Step: "postponed", Effect: e.Until}
		case ledger.EventRecoveryEnded:
			s = RecoveryStep{Step: "ended", Cause: ledger.RecoveryEnd(e.Symbol)}
		default:
			continue
		}
		s.Height = r.Last
		s.Time = r.Time
		s.Member = e.Other
		r.Recoveries = append(r.Recoveries, s)
	}
}
