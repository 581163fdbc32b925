package node

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/user"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/tallystick/tallystick/node/nodehome"
)

const (
	// mostReserve is the room that a node leaves free at most: databases rewrite files
	// before they remove the old ones, and are damaged where that fails half-way. Of a
	// small disk it is a twentieth.
	mostReserve = 1 << 30
	// diskCheckInterval is how often the room is looked at: far more often than a network fills
	// the reserve.
	diskCheckInterval = 5 * time.Second
	// foresight is for how many days at least the room must last, or the log warns, each day.
	foresight = 14
	day       = 24 * time.Hour
)

// checkDisk tries whether a node's data can be written, before any of it is opened: the
// databases' own errors name neither who owns a file nor what to do. What else lies there is
// not the node's matter.
func checkDisk(home nodehome.Dir) error {
	if err := checkFreeSpace(home.DataDir()); err != nil {
		return err
	}
	for _, dir := range writtenDirs(home) {
		err := tryWriting(dir)
		for _, file := range writtenFiles {
			if err == nil {
				err = writable(filepath.Join(dir, file))
			}
		}
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return Advised(err, dir)
		}
	}
	return nil
}

// writtenDirs are where a node makes files, and writtenFiles what it opens there for writing,
// where that is.
func writtenDirs(home nodehome.Dir) []string {
	return []string{
		home.DataDir(), home.LedgerDir(), home.IndexDir(), home.WebhooksDir(), filepath.Dir(home.ConsensusLogFile()),
		filepath.Join(home.DataDir(), "blockstore.db"), filepath.Join(home.DataDir(), "state.db"), filepath.Join(home.DataDir(), "evidence.db"),
	}
}

var writtenFiles = []string{"LOCK", "wal", "priv_validator_state.json"}

// CheckRights finds what the owner of a node's data could not write there, and writes nothing
// itself. Any user may ask who can see the files.
func CheckRights(home nodehome.Dir) error {
	whose := owner(home.DataDir())
	for _, dir := range writtenDirs(home) {
		for _, path := range append([]string{dir}, under(dir, writtenFiles)...) {
			if _, err := os.Stat(path); errors.Is(err, fs.ErrNotExist) {
				continue
			}
			if other := owner(path); other != whose {
				return fmt.Errorf("%s belongs to %s, and %s to %s", path, other, home.DataDir(), whose)
			}
			if whose != self() && os.Getuid() != 0 {
				continue
			}
			if err := writable(path); err != nil {
				return Advised(err, path)
			}
		}
	}
	return nil
}

func under(dir string, names []string) (paths []string) {
	for _, name := range names {
		paths = append(paths, filepath.Join(dir, name))
	}
	return paths
}

// SpareSpace is how many bytes a node can still write on the disk of a directory before it stops.
func SpareSpace(dir string) (spare uint64, known bool) {
	free, total, known := diskSpace(dir)
	return free - min(free, reserve(total)), known
}

// tryWriting writes a file in a directory and removes it.
func tryWriting(dir string) error {
	file, err := os.CreateTemp(dir, ".writable-*")
	if err != nil {
		return err
	}
	_, err = file.Write([]byte("0"))
	return errors.Join(err, file.Sync(), file.Close(), os.Remove(file.Name()))
}

// removeJoinLeftovers removes what an unfinished join or restore has staged. It keeps all other
// files, and does not follow a link.
func removeJoinLeftovers(home nodehome.Dir) error {
	dir := home.JoinDir()
	info, err := os.Lstat(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil || !info.IsDir() {
		return err
	}
	for _, staged := range under(dir, []string{"made", "fetched", "imported"}) {
		if err := os.RemoveAll(staged); err != nil {
			return err
		}
	}
	_ = os.Remove(dir) // fails if the directory holds other files or is a mount point
	return nil
}

// checkFreeSpace refuses a disk that has no more free than the reserve. The error is one of this
// machine's files: who fetches a snapshot must not blame its peers for it.
func checkFreeSpace(dir string) error {
	free, total, known := diskSpace(dir)
	if least := reserve(total); known && free < least {
		return &fs.PathError{Op: "write to", Path: dir, Err: fmt.Errorf("the disk has %s free, and the node needs %s, so that its databases are not damaged: "+
			"make room or move the directory to a larger disk, and start again; nothing is lost", size(free), size(least))}
	}
	return nil
}

// checkSpareSpace refuses a disk with less than twice what the node needs to what the chain can do
// without: the node cannot go on without room.
func checkSpareSpace(dir, user, remedy string) error {
	free, total, known := diskSpace(dir)
	if least := 2 * reserve(total); known && free < least {
		return fmt.Errorf("the disk with %s has %s left, of which there is none for %s below %s: %s", dir, size(free), user, size(least), remedy)
	}
	return nil
}

func reserve(total uint64) uint64 { return min(mostReserve, total/20) }

// size is a number of bytes for a person.
func size(bytes uint64) string {
	if bytes >= 10<<30 {
		return fmt.Sprintf("%d GiB", bytes>>30)
	}
	if bytes < 10<<20 {
		return fmt.Sprintf("%d KiB", bytes>>10)
	}
	return fmt.Sprintf("%d MiB", bytes>>20)
}

// Advised adds to an error of the disk under path, or of who may use it, what to do about it.
// Others come back as they are.
func Advised(err error, path string) error {
	if advice := diskAdvice(err, path); advice != "" {
		return fmt.Errorf("%w: %s", err, advice)
	}
	return err
}

// diskAdvice is what to do about an error of the disk, and empty for any other.
func diskAdvice(err error, path string) string {
	if named, is := errors.AsType[*fs.PathError](err); is && strings.HasPrefix(named.Path, path) {
		path = named.Path
	}
	switch {
	case err == nil:
		return ""
	case is(err, syscall.ENOSPC), is(err, syscall.EDQUOT):
		return "the disk with " + path + " is full: make room or move the directory to a larger disk, and start again"
	case is(err, syscall.EROFS):
		return "the disk with " + path + " can only be read, as Linux makes it when the disk has failed: see what dmesg says, mend that and mount it again"
	case is(err, syscall.EACCES), is(err, syscall.EPERM):
		path = existing(path)
		if owner(path) == self() {
			return path + " belongs to " + self() + ", as whom this process runs, but its permissions forbid that: give them back with chmod -R u+rwX"
		}
		return path + " belongs to " + owner(path) + ", and this process runs as " + self() + ": run it as the owner, or give it the directory with chown -R"
	case is(err, syscall.ENOTDIR):
		return existing(path) + " is a file: name a directory"
	case is(err, syscall.EIO):
		return "the disk with " + path + " fails: see what dmesg says, and move the directory to another disk before it is lost"
	}
	return ""
}

// existing is a path, or the nearest directory above it that can be seen: who may not make or
// see a file is kept from it by the directory.
func existing(path string) string {
	for {
		above := filepath.Dir(path)
		if _, err := os.Stat(path); err == nil || above == path {
			return path
		}
		path = above
	}
}

// is also finds an error that a library has kept as text alone.
func is(err error, number syscall.Errno) bool {
	return errors.Is(err, number) || strings.Contains(err.Error(), number.Error())
}

func self() string {
	if u, err := user.Current(); err == nil {
		return u.Username
	}
	return fmt.Sprint("user ", os.Getuid())
}

// watchDisk stops the node before its disk is full, and says some days before how long
// the room lasts, until ctx ends.
func (n *Node) watchDisk(ctx context.Context) {
	var forecast diskForecast
	for pause(ctx, diskCheckInterval) {
		free, total, known := diskSpace(n.home.DataDir())
		if !known {
			return
		}
		if err := checkFreeSpace(n.home.DataDir()); err != nil {
			n.fail(err)
			return
		}
		if left, soon := forecast.look(free-reserve(total), time.Now()); soon {
			n.log.Warn("the disk fills: make room or move the node's directory to a larger one before the node stops",
				"dir", n.home.DataDir(), "free", size(free), "lasts", fmt.Sprintf("%.1f days", left.Hours()/24))
		}
	}
}

// diskForecast tells from how the free space has shrunk how long it lasts.
type diskForecast struct {
	began time.Time // of the day that is measured
	free  uint64    // then
	told  time.Time
}

// measured is for how long the free space is watched before a forecast.
const measured = time.Hour

// look takes the free space, and returns how long it lasts, and whether that is too
// short and worth a warning.
func (f *diskForecast) look(free uint64, now time.Time) (left time.Duration, soon bool) {
	elapsed := now.Sub(f.began)
	if f.began.IsZero() || elapsed > day {
		f.began, f.free = now, free
		return 0, false
	}
	if elapsed < measured || free >= f.free {
		return 0, false
	}
	days := elapsed.Hours() / 24 * float64(free) / float64(f.free-free)
	if days > foresight || now.Sub(f.told) < day {
		return 0, false
	}
	f.told = now
	return time.Duration(days * float64(day)), true
}
