// Package keepalive detects dead peer connections and tracks each peer's height and clock.
//
// If packets are dropped silently, for example by a firewall or after an address change, TCP retries for
// about fifteen minutes. CometBFT's ping does not help, because it queues behind the unsent data.
// Meanwhile, the peer still counts as connected, and its new connection is rejected as a duplicate.
//
// Each node therefore sends its status to every peer twice a second, and disconnects a peer from which it
// has received no data for three seconds. Both sides then redial. The status is pushed rather than
// requested, because a request could be stuck behind outgoing data on a slow link.
//
// Silence is counted in checks rather than wall-clock time, so a node that was itself suspended does not
// disconnect its peers. `tally join` lacks this channel, so its timeout is long enough for CometBFT's ping,
// which is sent once a minute.
package keepalive
