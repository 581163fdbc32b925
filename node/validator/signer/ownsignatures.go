package signer

import (
	"bytes"
	"sync"
)

// signed is a signature that this node has produced or found in its WAL.
type signed struct {
	at        HRS
	signature []byte
}

// remembered is the minimum number of recent signatures that are retained. The node checks this validator's
// votes in commits and from peers against these signatures, which cover every height that is checked.
const remembered = 256

// ownSignatures holds this node's recent signatures. It is safe for concurrent use and does no I/O.
type ownSignatures struct {
	mu   sync.Mutex
	list []signed // ascending by HRS; guarded by mu
}

// set replaces all retained signatures with s.
func (m *ownSignatures) set(s signed) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.list = []signed{s}
}

// add records a new signature.
func (m *ownSignatures) add(s signed) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if n := len(m.list); n > 0 && s.at.Compare(m.list[n-1].at) <= 0 {
		return // a repeated signature
	}
	if len(m.list) == 2*remembered {
		m.list = append([]signed(nil), m.list[remembered:]...)
	}
	m.list = append(m.list, s)
}

// knows reports whether this node produced the signature. It also returns true for a signature that is older
// than all retained signatures.
func (m *ownSignatures) knows(at HRS, signature []byte) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	for i := len(m.list) - 1; i >= 0; i-- {
		if c := m.list[i].at.Compare(at); c <= 0 {
			return c == 0 && bytes.Equal(m.list[i].signature, signature)
		}
	}
	return len(m.list) > 0
}
