//go:build long

package network

import (
	"fmt"
	"os"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// These are the kernel's seccomp_notif and seccomp_notif_resp.
type (
	syscallNotice struct {
		id uint64
		_  [72]byte
	}
	syscallVerdict struct {
		id    uint64
		_     [12]byte
		flags uint32
	}
)

// delaySyncs delays every fsync and fdatasync of the processes that a host starts from now on. Unlike strace, which stops
// each thread at every system call until its first sync, a seccomp filter leaves the other calls at full speed.
func (n *Network) delaySyncs(host *thread, delay time.Duration) {
	n.t.Helper()
	filter := []unix.SockFilter{
		{Code: unix.BPF_LD | unix.BPF_W | unix.BPF_ABS}, // the number of the system call
		{Code: unix.BPF_JMP | unix.BPF_JEQ, K: unix.SYS_FSYNC, Jt: 2},
		{Code: unix.BPF_JMP | unix.BPF_JEQ, K: unix.SYS_FDATASYNC, Jt: 1},
		{Code: unix.BPF_RET, K: unix.SECCOMP_RET_ALLOW},
		{Code: unix.BPF_RET, K: unix.SECCOMP_RET_USER_NOTIF},
	}
	program := unix.SockFprog{Len: uint16(len(filter)), Filter: &filter[0]}
	var listener uintptr
	err := host.do(func() error {
		// Without SPEC_ALLOW, some kernels slow filtered processes with further mitigations of Spectre.
		const flags = unix.SECCOMP_FILTER_FLAG_NEW_LISTENER | unix.SECCOMP_FILTER_FLAG_SPEC_ALLOW
		fd, _, errno := unix.Syscall(unix.SYS_SECCOMP, unix.SECCOMP_SET_MODE_FILTER, flags, uintptr(unsafe.Pointer(&program)))
		if errno != 0 {
			return errno
		}
		listener = fd
		return unix.SetNonblock(int(fd), true)
	})
	if err != nil {
		lacking(n.t, fmt.Sprintf("seccomp notifications, to delay disk syncs: %v", err))
	}
	file := os.NewFile(listener, "seccomp")
	n.t.Cleanup(func() { file.Close() })
	notices, err := file.SyscallConn()
	n.must(err)
	resume := func(id uint64) {
		verdict := syscallVerdict{id: id, flags: unix.SECCOMP_USER_NOTIF_FLAG_CONTINUE}
		_ = notices.Control(func(fd uintptr) { // the caller may have been killed
			_, _, _ = unix.Syscall(unix.SYS_IOCTL, fd, unix.SECCOMP_IOCTL_NOTIF_SEND, uintptr(unsafe.Pointer(&verdict)))
		})
	}
	go func() {
		_ = notices.Read(func(fd uintptr) (done bool) { // it returns when the file is closed
			for isReadable(fd) { // the ioctl blocks even on a non-blocking file
				var notice syscallNotice
				if _, _, errno := unix.Syscall(unix.SYS_IOCTL, fd, unix.SECCOMP_IOCTL_NOTIF_RECV, uintptr(unsafe.Pointer(&notice))); errno == 0 {
					time.AfterFunc(delay, func() { resume(notice.id) })
				}
			}
			return false
		})
	}()
}

func isReadable(fd uintptr) bool {
	for polled := []unix.PollFd{{Fd: int32(fd), Events: unix.POLLIN}}; ; {
		if _, err := unix.Poll(polled, 0); err != unix.EINTR {
			return polled[0].Revents&unix.POLLIN != 0
		}
	}
}
