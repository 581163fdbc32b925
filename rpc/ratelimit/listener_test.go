package ratelimit

import "testing"

func TestListenerExceedsItsConnectionLimitOnlyByAFixedHeadroom(t *testing.T) {
	const limit = 400
	l := newListener(nil, limit, true)
	for i := range limit + maxHeadroom {
		request := connContext(t.Context(), l.add(nil))
		if Pin(request); InHeadroom(request) != (i >= limit) {
			t.Fatalf("connection %d is in the wrong pool", i)
		}
	}
	if l.add(nil) != nil {
		t.Error("a connection was accepted beyond the headroom")
	}
}
