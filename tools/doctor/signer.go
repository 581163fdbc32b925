package doctor

// failingSigner is the finding for a status that reports a disconnected or failing remote signer.
func (e *evidence) failingSigner() Finding {
	f := Finding{Severity: Failure, Problem: e.chainProblem(), Cost: notVoting,
		Remedy: "start the validator's signer, and check its log; once the signer works, the node votes again without a restart"}
	if e.stalled() {
		f.Cost = chainHalted
	}
	return f
}
