// Package fork keeps a node from starting a second history of its network, and from
// mixing its history with a different one. A second history arises when validators lose
// blocks and continue without them.
//
// # Starting a second history
//
// A marker outside the data directory records that the node has had blocks (started.go).
// If the marker, the node's archive or its record of lost blocks (package datadir) shows that blocks
// are missing, the validator signs nothing at those heights (Floor). It can still fetch the blocks from peers.
//
// # Comparing histories
//
// Guard compares one block hash with each peer. A hash covers all earlier blocks, so the highest common
// height is enough. Guard compares the hashes at these times:
//
//   - when the peer connects;
//   - before a proposal, block part or vote for height H is delivered, if the peer has
//     blocks that it did not commit together with this node and H-1 was not yet compared;
//   - every five seconds, without delaying any message.
//
// In the first two cases the peer's messages are queued and then delivered in order, because CometBFT sends
// most of them only once. Only a different hash disconnects a peer. The queued messages are delivered even if
// there is no common height, the peer does not answer, or the queue is full. The comparison therefore guards
// against accidents, not against lying peers.
//
// A peer's claim affects only its own connection. It is stored as a Conflict if more than
// two thirds of the voting power signed it. If the node cannot verify that, it looks for the first
// height that differs, because both histories have the same validators there (search.go).
//
// # Messages
//
// Messages travel on channel 0x73. Each begins with its kind, one byte, and a height, eight
// bytes in big-endian order and below 2^63.
//
//	kind        height                       remainder
//	1 request   at most the sender's, >= 1   none
//	2 response  the sender's height, >= 0    a tendermint.types.Commit in protobuf, or none
//
// The commit is for the lower of the two heights, and is omitted if the sender does not
// have it. For example, 01 00000000000000c8 asks a node at height 150 for block 200, and
// it responds with 02 0000000000000096 and its commit for block 150.
//
// A node has at most one request outstanding per connection, and ignores unsolicited
// responses and unknown kinds. A malformed message of a known kind ends the connection.
//
// # The consensus WAL
//
// If votes for another history do reach consensus, CometBFT panics, and panics again at
// each start when it replays them. CleanWAL removes those votes.
package fork
