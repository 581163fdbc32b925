// Package network runs multi-process networks for tests. Each validator is the real binary with its own
// directory, and can be killed, stopped, corrupted and restarted. The tests check that nothing committed
// is ever lost.
//
//	n := network.New(t, 4, network.Options{})
//	n.StartAll()
//	load := n.StartLoad(network.LoadOptions{})
//	load.WaitReceipts(100)
//	n.Kill(2)                  // SIGKILL
//	n.Start(2)
//	n.WaitCaughtUp(2)
//	load.Stop()
//	load.Verify(0, 1, 2, 3)    // every recorded response must be repeated exactly
//	n.SameChain(0, 1, 2, 3)
//
// The package's tests need the long build tag. A failed check ends the test and prints the
// end of each log. Tests never sleep; they wait for conditions with Until.
//
// # Network faults
//
// With Options.Hosts, each validator runs in its own network namespace, isolated from the real network.
// Cut, CutOneWay, Lose, Forget, Move and Pause inject faults.
//
//	n.Cut([]int{0, 1}, []int{2, 3})
//	…                          // the chain halts
//	n.Heal()
//
// RecordHistory runs clients that all pay from one account, on every side of a partition. History.Check
// verifies that their responses are consistent with a single ledger.
//
// # Power cuts
//
// A kill keeps the page cache, so it cannot reveal a missing sync. A Disk mounts a file system (powerfs) over a
// directory, and cuts its power at a chosen write or sync. Unsynced data is then discarded, torn or reordered.
//
// # Faulty members
//
// Corrupt makes a member attack the others through the peer protocol, and returns a Relay that can partition the
// network on any system.
//
// # Passing time
//
// A Calendar runs a validator and its clients on a clock that the test advances by days or months.
//
// # Campaigns
//
// The tests run few rounds by default. scripts/campaign runs more: CAMPAIGN_PERCENT scales Rounds,
// and CAMPAIGN_SEED seeds Random. Only campaigns include wrong clocks and slow or full disks.
package network
