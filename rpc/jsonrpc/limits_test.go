package jsonrpc

import (
	"context"
	"testing"
	"time"
)

func TestLoopbackOriginsAreRecognised(t *testing.T) {
	o := newOrigins(nil, true)
	for origin, want := range map[string]bool{
		"http://localhost:5173": true, "http://localhost": true, "https://LOCALHOST:3000": true, "http://shop.localhost:8080": true,
		"http://127.0.0.1:8080": true, "http://127.9.9.9": true, "http://[::1]:80": true,
		"http://localhost.evil.example": false, "http://evil.example:80/localhost": false, "http://notlocalhost": false, "http://localhost@evil.example": false,
		"http://127.0.0.1.evil.example": false,
		"http://192.168.1.2":            false,
		"null":                          false,
		"file://localhost":              false,
		"https://evil.example":          false,
		"http://":                       false,
	} {
		if o.allow(origin) != want {
			t.Errorf("%s: %v", origin, !want)
		}
	}
}

func TestSemaphoreCannotBeAcquiredBeyondItsCapacity(t *testing.T) {
	g := NewSemaphore(1)
	if !g.TryAcquire() || g.TryAcquire() || g.AcquireWithin(context.Background(), time.Millisecond) {
		t.Error("more than one at a time")
	}
	ended, cancel := context.WithCancel(context.Background())
	cancel()
	if g.AcquireWithin(ended, time.Hour) {
		t.Error("let in after its context ended")
	}
	g.waiting.Store(4)
	if g.AcquireWithin(context.Background(), time.Hour) {
		t.Error("let in from a queue that is full")
	}
	g.waiting.Store(0)
	g.Release()
	if !g.AcquireWithin(context.Background(), time.Hour) {
		t.Error("not let in when there is room")
	}
}

func TestLimitOnConcurrentSubmissionsScalesWithCPUCount(t *testing.T) {
	for processors, want := range map[int]int{1: 1, 2: 2, 3: 2, 5: 2, 6: 3, 64: 32} {
		if got := admissionSlots(processors); got != want {
			t.Errorf("%d slots for %d processors, want %d", got, processors, want)
		}
	}
}
