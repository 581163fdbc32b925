//go:build long

package network

import (
	"os"
	"testing"

	"github.com/tallystick/tallystick/test/byzantine"
)

// asLiar is the first argument that makes the test binary run as a Byzantine validator.
const asLiar = "byzantine"

func TestMain(m *testing.M) {
	if len(os.Args) > 1 && os.Args[1] == asLiar {
		os.Exit(byzantine.Main(os.Args[2:]))
	}
	Main(m)
}
