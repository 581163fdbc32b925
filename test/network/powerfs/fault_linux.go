package main

import (
	"log"
	"os"
)

// readFault fails one read. The zero value fails none.
type readFault struct {
	path   string // relative to the mount point
	offset int
	reads  int    // the remaining reads of that byte, including the one that fails
	marker string // a file outside the mount, which shows whether the read has failed
}

func (s *server) arm(f readFault) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.fault = f
	return os.WriteFile(f.marker, []byte("armed"), 0o600)
}

// strikes counts a read, and reports whether it must fail.
func (f *readFault) strikes(path string, offset, length int) bool {
	if path != f.path || f.offset < offset || f.offset >= offset+length {
		return false
	}
	if f.reads--; f.reads != 0 {
		return false
	}
	if err := os.WriteFile(f.marker, []byte("failed"), 0o600); err != nil {
		log.Print(err)
	}
	return true
}
