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

	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/internal/atomicfile"
	"github.com/tallystick/tallystick/internal/textfile"
	"github.com/tallystick/tallystick/node/setup/genesis"
	"github.com/tallystick/tallystick/node/setup/nodehome"
	"github.com/tallystick/tallystick/node/storage/archiver"
	"github.com/tallystick/tallystick/node/storage/datadir"
)

const cannotStart = "the node cannot start"

// startupImpact describes the impact of a problem in a file that the node reads at startup.
func (e *evidence) startupImpact() string {
	if e.running {
		return "the node keeps running, but cannot be restarted"
	}
	return cannotStart
}

// The `configuration` check finds errors and unsafe choices in the settings and the files that they refer to.
func configuration(e *evidence) []Finding {
	remedy := "correct the file or the setting, then run `tally config check`"
	if e.configErr != nil {
		return []Finding{{Severity: Failure, Problem: e.configErr.Error(), Cost: e.startupImpact(), Remedy: remedy}}
	}
	var logged warnings
	err := CheckFiles(e.settings, e.home, slog.New(&logged))
	var out []Finding
	if err != nil {
		out = append(out, Finding{Severity: Failure, Problem: err.Error(), Cost: e.startupImpact(), Remedy: remedy})
	}
	if err := archiver.Check(e.settings.Storage, e.home); err != nil && e.archive.err == nil { // otherwise see configuredArchive
		out = append(out, Finding{Severity: Failure, Problem: err.Error(), Cost: "blocks are not archived or pruned", Remedy: remedy})
	}
	for _, problem := range logged {
		out = append(out, Finding{
			Severity: Warning,
			Problem:  problem,
			Cost:     "clients may be rejected, or secrets may be exposed",
			Remedy:   "follow the advice in the warning, then run `tally config check`",
		})
	}
	return out
}

// warnings is a slog.Handler that collects warnings and errors as strings.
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

// genesisDocument finds a genesis document that is missing, invalid, or from another network.
func genesisDocument(e *evidence) []Finding {
	remedy := "get genesis.json from another member, check it with `tally genesis verify`, " +
		"and install it with `tally genesis install` (founders) or copy it into the home directory"
	document, err := genesis.Read(e.home.GenesisFile())
	if err != nil {
		return []Finding{{Severity: Failure, Problem: err.Error(), Cost: e.startupImpact(), Remedy: remedy}}
	}
	if age := e.now.Sub(document.Doc.GenesisTime); e.empty && age > day && !e.lostData() {
		return []Finding{{
			Severity: Warning,
			Problem:  "the node has no blocks, but its network's genesis time was " + formatDays(age.Hours()/24) + " ago",
			Cost: "if the network is already running, the node must replay every block, which is slow; " +
				"a validator cannot vote until it has caught up",
			Remedy: "restore a backup with `tally restore`, or fetch a snapshot from other members with `tally join`; " +
				"if the network is only starting now, start the node",
		}}
	}
	began, err := textfile.Read(e.home.GenesisHashFile(), textfile.MaxBytes)
	if err != nil { // no blocks yet, or data from an earlier release
		return nil
	}
	if hash := strings.TrimSpace(string(began)); hash != fmt.Sprintf("%x", document.Hash) {
		return []Finding{{Severity: Failure, Problem: fmt.Sprintf("%s has the hash %x, but the chain in %s began with the genesis document %s",
			e.home.GenesisFile(), document.Hash, e.home.DataDir(), hash), Cost: e.startupImpact(), Remedy: remedy}}
	}
	return nil
}

// predecessorState finds a successor network's state file that is missing or damaged.
func predecessorState(e *evidence) []Finding {
	document, err := genesis.Read(e.home.GenesisFile())
	if err != nil { // reported by genesisDocument
		return nil
	}
	if err := document.CheckStateFile(); err != nil {
		return []Finding{{
			Severity: Failure,
			Problem:  err.Error(),
			Cost: "the node cannot read its opening balances, which it needs to start from block 1, " +
				"rebuild its data or serve height 0",
			Remedy: "copy " + genesis.StateFileName + " into " + string(e.home) + "; every member's copy is " +
				"identical, and the genesis document has its hash",
		}}
	}
	return nil
}

// The `keys` check finds key files that are missing, damaged, or readable by other users.
func keys(e *evidence) (out []Finding) {
	if _, err := nodehome.ReadIdentity(e.home); err != nil {
		remedy := "restore the keys from your own copy (`tally backup` does not include them), " +
			"but only if no other machine is running with them: double-signing costs the validator its voting power. " +
			"If you have no copy, register a new key with `tally member rotate-key`"
		if errors.Is(err, nodehome.ErrMoved) {
			remedy = "set signer.listen, signer.key and signer.id in config.toml for the remote signer that now holds the key"
		}
		out = append(out, Finding{Severity: Failure, Problem: err.Error(), Cost: e.startupImpact() + "; a stopped validator does not vote", Remedy: remedy})
	}
	for _, path := range []string{e.home.ValidatorKeyFile(), e.home.NodeKeyFile()} {
		strangers, remedy := groupRead|othersRead, "chmod 600 "
		if readThroughGroup(e.home, path) {
			strangers, remedy = othersRead, "chmod 640 "
		}
		if readers(string(e.home), e.home.KeysDir(), path)&strangers != 0 {
			out = append(out, Finding{
				Severity: Warning,
				Problem:  "other users of this machine can read " + path,
				Cost: "anyone who has a validator's key can vote in the validator's name, " +
					"and can make the validator lose its voting power",
				Remedy: remedy + path,
			})
		}
	}
	return out
}

// readThroughGroup reports whether a file belongs to root and to the node's own group, as a Kubernetes Secret does, so
// that the node needs the group's permission. The node's user owns the data directory, if there is one yet.
func readThroughGroup(home nodehome.Dir, file string) bool {
	info, err := os.Stat(file)
	if err != nil {
		return false
	}
	nodeUser, nodeGroup := os.Geteuid(), os.Getegid()
	if data, err := os.Stat(home.DataDir()); err == nil {
		nodeUser, nodeGroup = atomicfile.Owner(data)
	}
	user, group := atomicfile.Owner(info)
	return user == 0 && nodeUser != 0 && group == nodeGroup
}

const groupRead, othersRead fs.FileMode = 0o040, 0o004

// readers returns which of groupRead and othersRead let users enter the directories `outer` and `inner`, and
// read `file`.
func readers(outer, inner, file string) fs.FileMode {
	open := groupRead | othersRead
	for i, path := range []string{outer, inner, file} {
		info, err := os.Stat(path)
		if err != nil || runtime.GOOS == "windows" {
			return 0
		}
		mode := info.Mode().Perm()
		if i < 2 {
			mode <<= 2 // a directory needs the execute bit, not the read bit
		}
		open &= mode
	}
	return open
}

// The `permissions` check finds data that the node's user cannot write, for example after the node was run as root.
func permissions(e *evidence) []Finding {
	if e.running {
		return nil // the node has already opened its files
	}
	if err := datadir.CheckPermissions(e.home); err != nil {
		return []Finding{{
			Severity: Failure,
			Problem:  err.Error(),
			Cost:     cannotStart,
			Remedy: "make the node's user the owner of the whole directory (chown -R), " +
				"grant it write access (chmod -R u+rwX), and always start the node as that user",
		}}
	}
	return nil
}

// The `ports` check finds addresses that a stopped node would be unable to listen on.
func ports(e *evidence) (out []Finding) {
	if e.running || e.configErr != nil {
		return nil
	}
	c, home := e.settings, string(e.home)
	if c.Closed(home, config.ServiceRPC) {
		c.RPC.Listen = ""
	}
	if c.Closed(home, config.ServiceExplorer) || c.Closed(home, config.ServiceExplorerServer) {
		c.Explorer.Listen = ""
	}
	for _, server := range []struct{ setting, address string }{
		{"p2p.listen", c.P2P.Listen}, {"rpc.listen", c.RPC.Listen},
		{"metrics.listen", c.Metrics.Listen}, {"explorer.listen", c.Explorer.Listen},
	} {
		if server.address == "" {
			continue
		}
		l, err := net.Listen("tcp", strings.TrimPrefix(server.address, "tcp://"))
		if err == nil {
			l.Close()
		}
		if errors.Is(err, syscall.EADDRINUSE) || errors.Is(err, syscall.EADDRNOTAVAIL) {
			out = append(out, Finding{
				Severity: Failure,
				Problem:  fmt.Sprintf("%s = %s: %v", server.setting, server.address, err),
				Cost:     cannotStart,
				Remedy: "stop the process that uses the address, or configure another address. " +
					"If that process is this same validator running from another directory, do not start this copy: " +
					"double-signing costs the validator its voting power",
			})
		}
	}
	return out
}

// maxFileTimeAhead is how far in the future a file's modification time may be.
const maxFileTimeAhead = time.Minute

// clockSetBack finds a system clock that shows a time before the node's last write.
func (e *evidence) clockSetBack() []Finding {
	info, err := os.Stat(e.home.ConsensusLogFile())
	if err != nil || info.ModTime().Sub(e.now) <= maxFileTimeAhead {
		return nil
	}
	return []Finding{{Severity: Failure, Problem: fmt.Sprintf("this machine's clock shows %s, but the node last wrote at %s",
		e.now.UTC().Format(time.RFC3339), info.ModTime().UTC().Format(time.RFC3339)),
		Cost: clockBehind, Remedy: setClock}}
}
