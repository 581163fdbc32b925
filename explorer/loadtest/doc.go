// Package loadtest measures the explorer at production scale. One process indexes a chain with many
// transfers, and another serves the index over HTTP while concurrent clients request every API
// operation and page. The test reports latencies and each process's memory use. Run it with
// scripts/explorer-load.
package loadtest
