package describe

import "github.com/tallystick/tallystick/ledger"

func (d Describer) recoverAdmin(a *ledger.RecoverAdminAction) Sentence {
	s := compose("Recover the admin account of the member %: after %, unless its current keys cancel the recovery, replace them with these keys, with a threshold of %: ",
		d.account(a.Member), plain(Duration(ledger.RecoveryDelay)), plain(a.Threshold))
	return append(s, keys(a.Keys)...)
}

// recoveryEnds completes the sentence of a recoveryEnded event.
var recoveryEnds = map[ledger.RecoveryEnd]string{
	ledger.RecoveryCompleted:      "was completed",
	ledger.RecoveryCancelled:      "was cancelled by the member",
	ledger.RecoveryKeysChanged:    "was cancelled, because the member changed its keys",
	ledger.RecoveryMemberInactive: "was cancelled, because the member was suspended or removed",
}
