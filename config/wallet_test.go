package config

import (
	"strings"
	"testing"
)

func TestNodeURLForWalletsMustBeHTTPSOrLoopback(t *testing.T) {
	for nodeURL, want := range map[string]bool{
		"https://node.example/rpc": true, "http://127.0.0.1:8545": true, "http://localhost": true,
		"http://node.example": false, "wss://node.example": false, "https://": false, "node.example": false, "%": false,
	} {
		if WalletAccepts(nodeURL) != want || IsWalletRPC(nodeURL) != want {
			t.Errorf("%s: want %t", nodeURL, want)
		}
	}
	if IsWalletRPC("https://a.example,https://b.example") {
		t.Error("a list of nodes is accepted")
	}
}

func TestWalletRPCWithCredentialsIsRejectedWithoutRepeatingThem(t *testing.T) {
	for _, nodeURL := range []string{
		"https://node.example/key/geheim", "https://u:geheim@node.example", "node.example/key/geheim",
		"https://node.example/tally_geheim", "https://node.example/?apikey=geheim",
	} {
		c := Default()
		c.Explorer.WalletRPC = nodeURL
		if err := c.Validate(); err == nil || !strings.Contains(err.Error(), "without an API key") || strings.Contains(err.Error(), "geheim") {
			t.Errorf("%s: %v", nodeURL, err)
		}
	}
}
