// Package gossip propagates pending transactions between nodes. It replaces CometBFT's mempool reactor,
// which sends each transaction in a separate message.
//
// # Propagation
//
//   - A node sends its clients' transactions to all peers: immediately if it is idle, and otherwise in
//     batches a few milliseconds apart. In a full mesh, no other message is needed.
//   - A node does not forward a transaction that came from a peer. If the transaction stays pending,
//     the node announces its hash, and peers that lack the transaction request it.
//     This covers gaps in the mesh.
//   - If a busy member's transaction came from a peer that is connected to every validator, only a few
//     validators get its hash promptly. The others get it later, if it is still pending (announce.go).
//   - A node sends a greeting when it connects or finishes block sync. The peer responds with the
//     hashes of all its pending transactions, and the node requests the missing ones.
//
// # Backpressure
//
// The mempool itself is the send queue: each peer has a cursor in it, which advances when the
// connection accepts a message. Workers validate received transactions, so that they do not delay the
// peer's votes and blocks. If the work queue or the mempool is full, the node drops the transactions
// and greets the peer again when there is space. After a rejection by an account or member quota, the
// node greets the peer only once half of that quota is free. Otherwise, a flood would make nodes
// announce and reject the same transactions endlessly.
//
// # Limits
//
// Peers are not trusted. A message that is not in canonical form (message.go) ends the connection. Each
// peer has a limited share of the work queue, and peers are served round-robin. The number of hashes
// that a peer can request is limited, and at most one greeting per second is answered.
//
// # Fairness between members
//
// A member whose clients flood a node must not delay other members. Without a backlog, transactions
// are sent and validated in arrival order. If a connection is congested, each message is divided
// between the members with unsent transactions (backlog.go), and every second message is reserved for
// the peer's requests. If a peer has a backlog in the work queue, its new transactions are grouped by
// member and served round-robin (queue.go). Ethereum envelopes do not name their sender, so the
// receiver attributes them to no member.
package gossip
