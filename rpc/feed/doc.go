// Package feed presents the ledger as one ordered stream, for WebSocket
// subscriptions, Ethereum filters and webhooks.
//
// # The stream
//
// The stream consists of the blocks in order. Each block contributes its block-level events (such as expired
// holds or, at height 0, the genesis state), and then its transactions' receipts in order. A position in the
// stream is a wire.Cursor, (height, index). The stream is the same on every node and never changes, so a
// reader that resumes from its last cursor, on any node, misses nothing and sees nothing twice. A filter
// omits items without changing cursors.
//
// A successor network's block 0 can have millions of events. They stay on disk (Opening), and are delivered in parts,
// each with its own cursor.
//
// # Pull
//
// Nothing is pushed to or queued for a reader. Each Reader has a cursor and
// reads blocks at its own pace. One goroutine waits for new blocks and wakes
// the readers a few at a time, so that consensus never has to wait for a thousand readers to run. A slow reader
// costs only the memory for its cursor.
//
// Blocks are read in segments of a few thousand events, so no reader needs memory for a whole large block. A reader of
// headers decodes no receipts. Recently read segments are cached, up to a size limit (Feed.Segment). Data that
// many readers need, such as a segment's JSON and the accounts and assets that it
// touches, is computed once, on first use.
package feed
