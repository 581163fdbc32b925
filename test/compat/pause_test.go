//go:build long

package compat

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/tallystick/tallystick/node/validator/signer"
	"github.com/tallystick/tallystick/test/compat/released"
	"github.com/tallystick/tallystick/test/network"
)

// A sole validator is downgraded while its voting is paused at height 1. The signer's tests check that the current code
// writes these pause files.
func TestLatestReleaseEndsEachKindOfPauseAsTheCurrentCodeDoes(t *testing.T) {
	old := releaseBinary(t, released.Latest())
	for kind, end := range map[signer.PauseKind]func(m *mixed){
		signer.PauseRefusedProbe: func(m *mixed) { m.Start(0) }, // a local key refuses no probe
		signer.PauseBeforeFirstBlock: func(m *mixed) {
			m.staysPaused("could start a second history")
			m.consentToNewChain(old)
		},
		signer.PauseUnknownVotes: func(m *mixed) {
			m.consentToNewChain(old)
			m.staysPaused("its data was restored")
			if out, err := exec.Command(old, "resume-votes", "--height", "1", "--home", string(m.Home(0))).CombinedOutput(); err != nil {
				m.t.Fatalf("%v: %s", err, out)
			}
			m.Start(0)
		},
	} {
		t.Run(string(kind), func(t *testing.T) {
			t.Parallel()
			m := &mixed{t: t, Network: network.New(t, 1, network.Options{})}
			pause, err := os.ReadFile(filepath.Join("../../node/validator/signer/testdata/pauses", string(kind)+".json"))
			check(t, err)
			check(t, os.WriteFile(m.Home(0).ValidatorPauseFile(), pause, 0o600))
			m.useRelease(0, old)
			end(m)
			m.WaitHeight(0, 1)
		})
	}
}

// consentToNewChain starts validator 0 with the consent that ends the pause before the first block.
func (m *mixed) consentToNewChain(program string) {
	m.Replace(0, program, "start", "--new-chain-until", time.Now().Add(time.Hour).UTC().Format(time.RFC3339))
	m.Start(0)
}

// staysPaused runs validator 0 until it reports a pause at height 1, and then stops it.
func (m *mixed) staysPaused(reason string) {
	m.t.Helper()
	if !m.Running(0) {
		m.Start(0)
	}
	m.Until("voting is paused because "+reason, func() error {
		body, err := m.Monitor(0, "/votingz")
		if text := string(body); !strings.Contains(text, "paused at height 1") || !strings.Contains(text, reason) {
			return errors.Join(err, errors.New(text))
		}
		return nil
	})
	m.Stop(0)
}
