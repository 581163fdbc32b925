package main

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"runtime"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/tallystick/tallystick/crypto"
)

// usage is the resource usage of one or more processes.
type usage struct {
	cpu      time.Duration
	written  uint64 // bytes sent to storage
	resident uint64 // bytes of memory, excluding mapped files
	peak     uint64 // the most resident bytes that one of the processes has had, including mapped files
}

// clockTick is the unit of CPU time in /proc.
const clockTick = 10 * time.Millisecond

// add adds the usage of a process.
func (u *usage) add(pid int) error {
	dir := "/proc/" + strconv.Itoa(pid)
	stat, statErr := os.ReadFile(dir + "/stat")
	written, ioErr := procValue(dir+"/io", "write_bytes:")
	residentKiB, statusErr := procValue(dir+"/status", "RssAnon:")
	peakKiB, peakErr := procValue(dir+"/status", "VmHWM:")
	if err := errors.Join(statErr, ioErr, statusErr, peakErr); err != nil {
		return err
	}
	// The command's name, in parentheses, can contain spaces. The user and system times are fields 14 and 15.
	for _, field := range strings.Fields(string(stat[bytes.LastIndexByte(stat, ')')+1:]))[11:13] {
		ticks, err := strconv.Atoi(field)
		if err != nil {
			return fmt.Errorf("%s/stat: %w", dir, err)
		}
		u.cpu += time.Duration(ticks) * clockTick
	}
	u.written, u.resident = u.written+written, u.resident+residentKiB<<10
	u.peak = max(u.peak, peakKiB<<10)
	return nil
}

// procValue returns the number that follows a label at the start of a line.
func procValue(file, label string) (value uint64, err error) {
	text, err := os.ReadFile(file)
	if err != nil {
		return 0, err
	}
	_, rest, _ := strings.Cut(string(text), "\n"+label)
	if _, err := fmt.Sscan(rest, &value); err != nil {
		return 0, fmt.Errorf("%s: read %s %w", file, label, err)
	}
	return value, nil
}

// recoveryTimer times signature recoveries in the background, using about 1% of a core.
type recoveryTimer struct {
	quit   chan struct{}
	result chan time.Duration
}

func (t *recoveryTimer) start() {
	t.quit, t.result = make(chan struct{}), make(chan time.Duration)
	go func() { t.result <- meanRecovery(t.quit) }()
}

// stop returns the mean CPU time of a recovery since start.
func (t *recoveryTimer) stop() time.Duration {
	close(t.quit)
	return <-t.result
}

func meanRecovery(quit <-chan struct{}) time.Duration {
	const batch, pause = 100, 400 * time.Millisecond
	runtime.LockOSThread() // the thread's CPU time excludes the time for which other processes run
	defer runtime.UnlockOSThread()
	secret := crypto.Keccak256([]byte("compare"))
	key, err := crypto.PrivateKeyFromBytes(secret[:])
	if err != nil {
		panic(err) // the secret is a constant
	}
	digest := secret
	signature := key.Sign(digest)
	var total time.Duration
	for count := batch; ; count += batch {
		began := threadTime()
		for range batch {
			digest = crypto.Keccak256(digest[:]) // a repeated input would train the branch predictor
			_, _ = crypto.Recover(digest, signature)
		}
		total += threadTime() - began
		select {
		case <-quit:
			return total / time.Duration(count)
		case <-time.After(pause):
		}
	}
}

// threadTime returns the CPU time of the calling thread.
func threadTime() time.Duration {
	var now unix.Timespec
	_ = unix.ClockGettime(unix.CLOCK_THREAD_CPUTIME_ID, &now) // fails only for an invalid clock
	return time.Duration(now.Nano())
}
