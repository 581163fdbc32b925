// Package bench is a load generator for a Tallystick network.
//
// # What a run does
//
//  1. It derives accounts from a seed, has the registrar admit them if a registrar is
//     given, and funds them from one account that holds the asset, using
//     multi-leg transfers.
//  2. It signs the transactions before the clock starts. Each is a transfer
//     from one of the accounts to others. Its sender, nonce and amounts are
//     determined by its index (plan.go). If they run out, it signs more during
//     the load, and counts those in Result.SignedLate.
//  3. It sends the load (drive.go), at a fixed rate or with a fixed number in
//     flight. It opens one WebSocket per node, and each transaction is one call
//     that returns the receipt (link.go).
//  4. It looks up unanswered transactions by hash. Any that are neither
//     committed nor refused count as lost.
//  5. Optionally, it compares every balance of every account on every node with
//     the balance that the receipts imply, and compares the nodes' blocks
//     (verify.go).
//
// # What it shares with the client
//
// Funding and admission use client.Pay, with any Signer. The load does not:
// this package encodes and signs those transactions, sends them over a
// WebSocket with thousands of calls in flight, and parses receipts without a
// JSON library, so that it measures the network and not the client.
//
// # Latency
//
// A transaction's latency is measured from when it was due, not from when it
// was sent. At a fixed rate, transactions are due at even intervals whatever
// the network does, so every transaction that falls due during a stall counts
// as waiting. The percentiles therefore reflect the whole stall, which avoids
// coordinated omission. With a fixed number in flight, a transaction is due
// when a slot becomes free.
//
// # Retries
//
// A transaction can be committed only once, so if a node crashes, is busy or
// does not respond, the same bytes are safely sent to another node. No transaction
// is signed twice.
package bench
