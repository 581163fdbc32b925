package main

import (
	"context"
	"errors"
	"testing"
)

// Ctrl-C must interrupt a prompt.
func TestPromptEndsWhenItsContextIsCancelled(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	end := make(chan struct{})
	defer close(end)
	_, err := readTerminal(ctx, func() (string, error) {
		cancel()
		<-end
		return "too late", nil
	})
	if !errors.Is(err, errInterrupted) {
		t.Errorf("readTerminal after its context has ended: %v", err)
	}
	text, err := readTerminal(t.Context(), func() (string, error) { return "yes", nil })
	if text != "yes" || err != nil {
		t.Errorf("readTerminal: %q, %v", text, err)
	}
}
