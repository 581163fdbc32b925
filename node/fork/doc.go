// Package fork keeps a node from starting a second history of its network, and from
// mixing its history with a different one.
package fork
