//go:build long

package network

import (
	"bytes"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

func (r *rehearsal) backupDir(who int, purpose string) string {
	return r.file(r.name(who) + "-backup-" + purpose)
}

// install replaces the latest release on a host with the current code.
func (r *rehearsal) install(who int) {
	delete(r.installed, who)
	r.Replace(who, defaultProgram(r.t, who, r.settings(who))...)
}

// upgradeNodes follows "Installing a release" in docs/operate/restart-and-upgrade.md. Verifying a backup takes minutes on a shared machine, so only
// the node that will be restored has one.
func (r *rehearsal) upgradeNodes() {
	for _, who := range r.upgradeOrder {
		r.logf("upgrading %s", r.name(who))
		r.install(who)
		r.correctSettings(who)
		r.waitVoting(r.members...)
		r.Stop(who)
		if who == bankB {
			r.runOnHost(who, "config", "check", "--home", r.signerHome(who))
			r.stopService(r.signer)
			r.startSigner()
		}
		r.Start(who)
		r.waitRejoined(who)
	}
	delete(r.installed, bankE)
}

// correctSettings follows the changelog's steps for operators, for settings that the latest release wrote. No step applies to
// this deployment, so the check must pass.
func (r *rehearsal) correctSettings(who int) {
	r.run(who, "config", "check")
}

// upgradeServices follows the last two steps of docs/releases/upgrading.md. The clients keep their stores and cursors.
func (r *rehearsal) upgradeServices() {
	r.stopService(r.prometheus)
	r.startPrometheus(currentSource)
	for _, payer := range r.payers {
		r.stopService(payer)
	}
	r.stopService(r.receiver)
	r.startBackOffice(currentSource)
}

// waitRejoined runs the check that the manual prescribes after starting a node.
func (r *rehearsal) waitRejoined(who int) {
	r.WaitHeight(who, r.Height())
	if slices.Contains(r.members, who) {
		r.waitVoting(who)
		r.run(who, "health", "--voting")
	} else {
		r.waitFollowing(who)
		r.run(who, "health", "--ready")
	}
}

// upgradeProtocol follows "Protocol upgrades" in docs/network/protocol-upgrades.md.
func (r *rehearsal) upgradeProtocol() {
	r.scheduleUpgrade(bankA, 100)
	for _, who := range r.nodes() {
		r.WaitHeight(who, r.upgradeAt)
		var params wire.Params
		if r.Read(who, &params, Ask("ledger_getParams")); params.Protocol != ledger.Protocol {
			r.t.Fatalf("%s has protocol %d after the upgrade", r.name(who), params.Protocol)
		}
	}
}

// cutOffRegion drops all packets to and from a region. Nobody touches its nodes afterwards.
func (r *rehearsal) cutOffRegion() {
	r.Cut(r.cutOff, slices.DeleteFunc(r.All(), func(who int) bool { return slices.Contains(r.cutOff, who) }))
	r.waitAlert("TallystickDown", "instance", r.cutOff[0])
	r.waitAlert("TallystickPeersMissing", "instance", bankA)
	r.waitAlert("TallystickOtherValidatorNotSigning", "member", r.cutOff[0])
	r.waitFollowing(officeReplica)
	r.waitCredited()
	r.Heal()
	r.waitRejoined(r.cutOff[0])
}

// damageDisk corrupts the blocks of a running validator, and follows "Recovering from peers" in docs/recover/one-node.md.
func (r *rehearsal) damageDisk() {
	who, home := r.damaged, r.Home(r.damaged)
	r.damageTables(filepath.Join(home.DataDir(), "blockstore.db"))
	for height := uint64(1); height <= generatedBlocks && r.Running(who); height += 50 {
		got, err := r.RPC(who).Call(r.t.Context(), Ask("ledger_getBlock", height))
		if err == nil && !bytes.Equal(got, r.Blocks(bankA, height, height)[0]) {
			r.t.Fatalf("%s has served a wrong block %d: %s", r.name(who), height, got)
		}
	}
	if _, log := r.WaitExit(who); !strings.Contains(log, "is corrupt") {
		r.t.Fatalf("%s has stopped without reporting the damage", r.name(who))
	}
	r.waitAlert("TallystickDown", "instance", who)
	r.waitCredited()

	r.ReadVotes(who)
	r.checkNoConflicts(who)
	r.keepOnly(home.DataDir(), home.ValidatorStateFile(), home.ValidatorLockFile(), home.ValidatorPauseFile())
	r.startNode(who, true)
	r.waitRejoined(who)
	r.run(who, "backup", r.backupDir(who, "joined"))
}

// damageTables overwrites one sector in every 64 KiB of a database's tables.
func (r *rehearsal) damageTables(dir string) {
	const spacing = 64 << 10
	tables, err := filepath.Glob(filepath.Join(dir, "*.sst"))
	r.must(err)
	for _, path := range tables {
		file, err := os.OpenFile(path, os.O_WRONLY, 0)
		if os.IsNotExist(err) { // the node has just compacted it
			continue
		}
		r.must(err)
		info, err := file.Stat()
		r.must(err)
		for offset := int64(0); offset+spacing < info.Size(); offset += spacing {
			_, err := file.WriteAt(make([]byte, 512), offset)
			r.must(err)
		}
		r.must(file.Close())
	}
}

// restoreNode destroys a node's home, and follows "Restoring a backup" in docs/recover/one-node.md. The backup precedes both upgrades.
func (r *rehearsal) restoreNode() {
	who := r.restored
	r.Kill(who)
	r.ReadVotes(who)
	r.checkNoConflicts(who)
	r.keepOnly(string(r.Home(who)), r.Home(who).KeysDir())
	r.waitAlert("TallystickDown", "instance", who)
	if who != officeReplica { // the shop has no other node
		r.waitCredited()
	}
	r.run(who, "restore", r.backupDir(who, "upgrade"))
	if !*rehearsalControl {
		r.correctSettings(who)
	}
	r.Start(who)
	r.waitRejoined(who)
}

// replaceMember follows "Adding a member" and then "Removing a member" in docs/network/members.md. It restarts no node.
func (r *rehearsal) replaceMember() {
	r.initNode(bankE)
	r.run(bankE, "genesis", "install", "--join", r.genesisFile())
	r.setPeers(bankE, r.publicNodes()...)
	dialling := allBut(r.nodes(), bankC)
	for _, who := range dialling {
		r.addPeers(who, bankE)
	}
	r.mustBeExecuted(r.decide(bankA, "--admit", r.cardFile(bankE)))
	r.startNode(bankE, true)
	r.members = append(r.members, bankE)
	r.waitRejoined(bankE)
	r.signal(syscall.SIGHUP, dialling)
	r.writeTargets()

	r.askCanStop(r.leaving)
	r.voteOut(r.leaving)
	r.writeTargets()
	r.waitAlert("TallystickPeersMissing", "instance", bankA)
	dialling = allBut(r.nodes(), bankC)
	for _, who := range dialling {
		r.run(who, "config", "remove-peers", r.nodeID(r.leaving))
	}
	r.signal(syscall.SIGHUP, dialling)
}

// runUndisturbed lets payments continue until the given time, and requires that no alert fires meanwhile.
func (r *rehearsal) runUndisturbed(end time.Time) {
	began := time.Now()
	time.Sleep(max(time.Until(end), 2*time.Minute))
	r.WaitHeight(bankA, storedSetHeight+1)
	if alerts := r.alertsSince(began); len(alerts) > 0 {
		r.t.Errorf("alerts have fired without a fault: %v", alerts)
	}
}

// askCanStop checks a validator that the chain does not need. The answer can be "unknown" if another validator's votes arrive late.
func (r *rehearsal) askCanStop(who int) {
	command := []string{r.binary(who), "health", "--can-stop", "--timeout", "30s", "--home", string(r.Home(who))}
	p, err := launch(r.validators[who].host, filepath.Join(r.logs, "can-stop.log"), command, nil)
	r.must(err)
	r.Until("tally health has answered", p.running)
	answer := strings.TrimSpace(p.output())
	undecided := strings.Contains(answer, "unknown") && strings.Contains(answer, "agree with the other operators") // not a failed request
	if r.logf("can %s stop? %s", r.name(who), answer); p.code != 0 && !undecided {
		r.t.Errorf("the answer for %s is wrong", r.name(who))
	}
}
