package lastsign

import (
	"os"
	"syscall"
)

// syncData makes a file's content durable. It skips the modification time, which would need a journal commit.
func syncData(file *os.File) error {
	for {
		if err := syscall.Fdatasync(int(file.Fd())); err != syscall.EINTR {
			return os.NewSyscallError("fdatasync", err)
		}
	}
}
