package jsonrpc

// A response stays in memory until the client reads it or the write times out. These limits bound the total
// size of such responses, regardless of the number of connections.
const (
	// maxUnsentBytes is the maximum total size of unsent results. Sending those results uses up to three times
	// as much memory.
	maxUnsentBytes = 256 << 20
	// keyUnsentBytes is the share of a key that has a connection limit.
	keyUnsentBytes = maxUnsentBytes / 8
	// alwaysSentBytes is the size up to which a result is exempt from these limits. It is large enough for
	// the results that wallets depend on: balances, headers, hashes and single-transfer receipts.
	alwaysSentBytes = 4 << 10
)

// countUnsent adds a result's size to the unsent total, unless that would exceed a limit.
func (s *Server) countUnsent(m *message, bytes int) *Error {
	if bytes > alwaysSentBytes {
		key, limit := m.grant.key, 0
		if key.MaxConnections > 0 {
			limit = keyUnsentBytes
		}
		release, err := s.unsentQuota.AcquireN(key, limit, bytes)
		if err != nil {
			return KindBusy.With("%s", err)
		}
		m.releases = append(m.releases, release)
	}
	n := int64(bytes)
	if s.unsent.Add(n) > maxUnsentBytes && n > alwaysSentBytes {
		s.unsent.Add(-n)
		return KindBusy.With("the node has too many responses that clients have not read yet")
	}
	m.unsent += n
	return nil
}

// release removes a message and its results from the received and unsent totals.
func (s *Server) release(m *message) {
	m.received.release()
	s.unsent.Add(-m.unsent)
	for _, release := range m.releases {
		release()
	}
}
