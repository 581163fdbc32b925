//go:build !unix

package bench

import "time"

// processTime returns 0, because CPU time is not available on this system.
func processTime() time.Duration { return 0 }
