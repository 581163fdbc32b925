package doctor

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"net"
	"os"
	"runtime"
	"strings"
	"syscall"
	"time"

	"github.com/tallystick/tallystick/node"
	"github.com/tallystick/tallystick/node/genesis"
	"github.com/tallystick/tallystick/node/nodehome"
)

const noStart = "the node does not start"

// ifRestarted is what is wrong with files that a node reads when it starts.
func (e *evidence) ifRestarted() string {
	if e.running {
		return "the node runs on, and does not start again once it stops"
	}
	return noStart
}

// configuration finds what is wrong with the settings and the files that they name, and what is
// unwise there.
func configuration(e *evidence) []Finding {
	remedy := "correct the file or the setting, and see `tally config check`"
	if e.invalid != nil {
		return []Finding{{Severity: Failure, Problem: e.invalid.Error(), Cost: e.ifRestarted(), Remedy: remedy}}
	}
	var unwise warnings
	err := node.CheckFiles(e.settings, e.home, slog.New(&unwise))
	var out []Finding
	if err != nil {
		out = append(out, Finding{Severity: Failure, Problem: err.Error(), Cost: e.ifRestarted(), Remedy: remedy})
	}
	if err := node.CheckArchive(e.settings.Storage, e.home); err != nil && e.archive.err == nil { // otherwise see configuredArchive
		out = append(out, Finding{Severity: Failure, Problem: err.Error(), Cost: "blocks are not archived or pruned", Remedy: remedy})
	}
	for _, problem := range unwise {
		out = append(out, Finding{Severity: Warning, Problem: problem, Cost: "callers are refused, or others learn what they should not", Remedy: "do as it says"})
	}
	return out
}

// warnings keeps what is logged.
type warnings []string

func (*warnings) Enabled(_ context.Context, level slog.Level) bool { return level >= slog.LevelWarn }

func (w *warnings) Handle(_ context.Context, r slog.Record) error {
	text := r.Message
	r.Attrs(func(a slog.Attr) bool {
		text += fmt.Sprintf(" (%s %s)", a.Key, a.Value)
		return true
	})
	*w = append(*w, text)
	return nil
}

func (w *warnings) WithAttrs([]slog.Attr) slog.Handler { return w }

func (w *warnings) WithGroup(string) slog.Handler { return w }

// genesisDocument finds a genesis document that is missing, wrong, or another network's.
func genesisDocument(e *evidence) []Finding {
	remedy := "get genesis.json from another member, look at it with `tally genesis verify`, and put it in place"
	document, err := genesis.Read(e.home.GenesisFile())
	if err != nil {
		return []Finding{{Severity: Failure, Problem: err.Error(), Cost: e.ifRestarted(), Remedy: remedy}}
	}
	if age := e.now.Sub(document.Doc.GenesisTime); e.empty && age > day && !e.lostData() {
		return []Finding{{Severity: Warning, Problem: "the node has no blocks, and its network was to begin " + days(age.Hours()/24) + " ago",
			Cost:   "if it did, a start as it is runs every block since, which takes long; a validator's votes are missing until then",
			Remedy: "`tally restore` brings a backup back, and `tally join` fetches a snapshot from other members; where the network begins only now, start it"}}
	}
	began, err := os.ReadFile(e.home.GenesisHashFile())
	if err != nil { // no chain yet, or one of an earlier release
		return nil
	}
	if hash := strings.TrimSpace(string(began)); hash != fmt.Sprintf("%x", document.Hash) {
		return []Finding{{Severity: Failure, Problem: fmt.Sprintf("%s has the hash %x, and the chain in %s began with the one of hash %s",
			e.home.GenesisFile(), document.Hash, e.home.DataDir(), hash), Cost: e.ifRestarted(), Remedy: remedy}}
	}
	return nil
}

// keys finds keys that are missing or damaged, and those that others can read.
func keys(e *evidence) (out []Finding) {
	if _, err := nodehome.ReadIdentity(e.home); err != nil {
		remedy := "put your own copy of the keys back, which are in no `tally backup`, unless another machine runs with them by now: two that vote with one key cost the validator its power; without a copy, the member announces another key with `tally member rotate-key`"
		if errors.Is(err, nodehome.ErrMoved) {
			remedy = "set signer.listen, signer.key and signer.id in config.toml to those of the signer that has it now"
		}
		out = append(out, Finding{Severity: Failure, Problem: err.Error(), Cost: e.ifRestarted() + "; a validator's votes are missing then", Remedy: remedy})
	}
	for _, path := range []string{e.home.ValidatorKeyFile(), e.home.NodeKeyFile()} {
		if exposed(string(e.home), e.home.KeysDir(), path) {
			out = append(out, Finding{Severity: Warning, Problem: "other users of this machine can read " + path,
				Cost: "whoever has a validator's key can vote in its name, and cost it its power", Remedy: "chmod 600 " + path})
		}
	}
	return out
}

// exposed reports whether others than its owner can read a file, given the directories that lead
// to it.
func exposed(outer, inner, file string) bool {
	const group, others = 0o040, 0o004
	open := fs.FileMode(group | others)
	for i, path := range []string{outer, inner, file} {
		info, err := os.Stat(path)
		if err != nil || runtime.GOOS == "windows" {
			return false
		}
		mode := info.Mode().Perm()
		if i < 2 {
			mode <<= 2 // who may pass
		}
		open &= mode
	}
	return open != 0
}

// permissions finds data that the node's user cannot write, as after a start by root.
func permissions(e *evidence) []Finding {
	if e.running {
		return nil // it has opened its files
	}
	if err := node.CheckRights(e.home); err != nil {
		return []Finding{{Severity: Failure, Problem: err.Error(), Cost: noStart,
			Remedy: "give the whole directory to the user as whom the node runs (chown -R), with the right to write (chmod -R u+rwX), and start it as no other"}}
	}
	return nil
}

// ports finds addresses at which a stopped node could not listen.
func ports(e *evidence) (out []Finding) {
	if e.running || e.invalid != nil {
		return nil
	}
	for _, server := range []struct{ setting, address string }{
		{"p2p.listen", e.settings.P2P.Listen}, {"rpc.listen", e.settings.RPC.Listen},
		{"metrics.listen", e.settings.Metrics.Listen}, {"explorer.listen", e.settings.Explorer.Listen},
	} {
		if server.address == "" {
			continue
		}
		l, err := net.Listen("tcp", strings.TrimPrefix(server.address, "tcp://"))
		if err == nil {
			l.Close()
		}
		if errors.Is(err, syscall.EADDRINUSE) || errors.Is(err, syscall.EADDRNOTAVAIL) {
			out = append(out, Finding{Severity: Failure, Problem: fmt.Sprintf("%s = %s: %v", server.setting, server.address, err),
				Cost: noStart, Remedy: "stop what uses that address, or set another one; but if that is this validator itself, running from another directory, do not start this copy: two that vote with one key cost it its power"})
		}
	}
	return out
}

// clockSetBack is how far a file's time may lie ahead.
const clockSetBack = time.Minute

// setBack finds a clock that is behind the time at which the node last wrote.
func (e *evidence) setBack() []Finding {
	info, err := os.Stat(e.home.ConsensusLogFile())
	if err != nil || info.ModTime().Sub(e.now) <= clockSetBack {
		return nil
	}
	return []Finding{{Severity: Failure, Problem: fmt.Sprintf("this machine's clock says %s, and the node last wrote at %s",
		e.now.UTC().Format(time.RFC3339), info.ModTime().UTC().Format(time.RFC3339)),
		Cost: "a node whose clock is more than a minute behind takes no blocks", Remedy: setClock}}
}
