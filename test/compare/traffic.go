package main

import (
	"context"
	"fmt"
	"regexp"
	"strconv"
	"strings"
)

// traffic is the number of bytes that validators have received from their peers, by type of message. It excludes framing,
// encryption and TCP.
type traffic map[string]float64

var receivedBytes = regexp.MustCompile(`(?m)^cometbft_p2p_message_receive_bytes_total\{.*message_type="([^"]*)".*\} (\S+)$`)

// add adds the counters in a node's metrics.
func (t traffic) add(metrics string) error {
	for _, match := range receivedBytes.FindAllStringSubmatch(metrics, -1) {
		bytes, err := strconv.ParseFloat(match[2], 64)
		if err != nil {
			return fmt.Errorf("metric %s: %w", match[0], err)
		}
		t[match[1]] += bytes
	}
	return nil
}

// traffic returns the traffic of the running validators since an earlier result, which may be nil.
func (n *network) traffic(ctx context.Context, earlier traffic) (traffic, error) {
	t := traffic{}
	for _, url := range n.Metrics[:len(n.RPC)] {
		var metrics strings.Builder
		if err := get(ctx, url, &metrics); err != nil {
			return nil, err
		}
		if err := t.add(metrics.String()); err != nil {
			return nil, err
		}
	}
	if len(t) == 0 && len(n.RPC) > 1 {
		return nil, fmt.Errorf("GET %s: the metrics do not count peers' messages", n.Metrics[0])
	}
	for kind, bytes := range earlier {
		t[kind] -= bytes
	}
	return t, nil
}

// figures returns the traffic per transfer and its main parts. A single validator has none.
func (t traffic) figures(transfers int) []figure {
	if len(t) == 0 {
		return nil
	}
	var total float64
	for _, bytes := range t {
		total += bytes
	}
	divisor := 1000 * float64(transfers)
	return []figure{
		{"Network per transfer, KB", total / divisor},
		{"Transaction gossip per transfer, KB", t["gossip_Message"] / divisor},
		{"Block parts per transfer, KB", t["consensus_BlockPart"] / divisor},
		{"Votes per transfer, KB", t["consensus_Vote"] / divisor},
	}
}
