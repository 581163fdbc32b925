package config

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/tallystick/tallystick/internal/atomicfile"
	"github.com/tallystick/tallystick/internal/tomlfile"
)

// AddPeers adds nodes to p2p.peers in the file at path, or updates their addresses.
func AddPeers(path string, peers []string) error {
	return editPeers(path, func(old []string) []string { return joinPeers(old, peers) })
}

// AddNewPeers is like AddPeers, but a node that is already listed keeps its address. It returns the resulting entry of
// each of the peers.
func AddNewPeers(path string, peers []string) ([]string, error) {
	err := editPeers(path, func(old []string) []string {
		peers = joinPeers(peers, old)[:len(peers)]
		return joinPeers(old, peers)
	})
	return peers, err
}

// RemovePeers deletes the nodes with the given IDs from p2p.peers in the file at path, and returns their entries.
func RemovePeers(path string, ids []string) ([]string, error) {
	removed := []string{}
	err := editPeers(path, func(old []string) (kept []string) {
		for _, peer := range old {
			if id, _, _ := strings.Cut(peer, "@"); slices.Contains(ids, id) {
				removed = append(removed, peer)
			} else {
				kept = append(kept, peer)
			}
		}
		return kept
	})
	return removed, err
}

// editPeers changes p2p.peers in the file at path, and leaves the rest of the file unchanged. It verifies the edit and
// then replaces the file atomically.
func editPeers(path string, edit func(old []string) []string) error {
	data, err := readFile(path)
	if err != nil {
		return err
	}
	old, err := peersIn(data)
	if err != nil {
		return fmt.Errorf("config file %s: %w", path, err)
	}
	all := edit(old)
	if slices.Equal(old, all) {
		return nil
	}
	changed := withPeers(string(data), all)
	if now, err := peersIn([]byte(changed)); err != nil || !slices.Equal(now, all) || len(changed) > MaxFileBytes {
		return fmt.Errorf("config file %s: p2p.peers cannot be updated automatically: edit the file and set it to %s", path, tomlList(all))
	}
	if err := atomicfile.Replace(path, []byte(changed)); err != nil {
		return fmt.Errorf("update p2p.peers: %w", err)
	}
	return nil
}

// peersIn reads p2p.peers and ignores all other keys.
func peersIn(data []byte) ([]string, error) {
	var file struct {
		P2P struct {
			Peers []string `toml:"peers"`
		} `toml:"p2p"`
	}
	err := tomlfile.Read(data, &file)
	return file.P2P.Peers, err
}

// joinPeers appends new peers to the old list, and updates the peers that are already listed.
func joinPeers(old, added []string) []string {
	all := slices.Clone(old)
	for _, peer := range added {
		id, _, _ := strings.Cut(peer, "@")
		i := slices.IndexFunc(all, func(p string) bool { return strings.HasPrefix(p, id+"@") })
		if i < 0 {
			all = append(all, peer)
		} else {
			all[i] = peer
		}
	}
	return all
}

func tomlList(items []string) string { return "[" + joinQuoted(items, ", ") + "]" }

func joinQuoted(items []string, separator string) string {
	quoted := make([]string, len(items))
	for i, item := range items {
		quoted[i] = tomlString(item)
	}
	return strings.Join(quoted, separator)
}

var (
	p2pHead   = regexp.MustCompile(`^\s*\[\s*p2p\s*\]\s*(#.*)?$`)
	tableHead = regexp.MustCompile(`^\s*\[`)
	// peersSetting does not match a list that contains comments, because rewriting it would lose them.
	peersSetting = regexp.MustCompile(`^[ \t]*peers\s*=\s*\[([\s,]|"[^"]*"|'[^']*')*\]`)
)

// withPeers replaces the setting p2p.peers, which may span several lines. If it is missing, withPeers inserts it
// below the [p2p] header, and appends that header first if it is missing too.
func withPeers(text string, peers []string) string {
	setting := "peers = " + tomlList(peers)
	lines := strings.Split(text, "\n")
	head := slices.IndexFunc(lines, p2pHead.MatchString)
	if head < 0 {
		return strings.TrimRight(text, "\n") + "\n\n[p2p]\n" + setting + "\n"
	}
	offset := len(strings.Join(lines[:head+1], "\n")) + 1
	for i := head + 1; i < len(lines) && !tableHead.MatchString(lines[i]); i++ {
		if old := peersSetting.FindString(text[offset:]); old != "" {
			if strings.Contains(old, "\n") {
				setting = "peers = " + listText(peers)
			}
			return text[:offset] + setting + text[offset+len(old):]
		}
		offset += len(lines[i]) + 1
	}
	return strings.Join(slices.Insert(lines, head+1, setting), "\n")
}
