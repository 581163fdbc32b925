package config

import (
	"net/url"
	"strings"
)

// WalletRPCForm describes the values that IsWalletRPC accepts.
const WalletRPCForm = "an https:// URL, or an http:// URL of localhost or 127.0.0.1, without an API key, a password or a query"

// WalletAccepts reports whether MetaMask lets a page add a network with this node URL.
func WalletAccepts(nodeURL string) bool {
	u, err := url.Parse(nodeURL)
	return err == nil && (u.Scheme == "https" && u.Hostname() != "" || u.Scheme == "http" && (u.Hostname() == "localhost" || u.Hostname() == "127.0.0.1"))
}

// IsWalletRPC reports whether the explorer can give this node URL to its visitors' wallets.
func IsWalletRPC(nodeURL string) bool {
	isList := strings.Contains(nodeURL, ",")
	return WalletAccepts(nodeURL) && !isList && !hasCredentials(nodeURL)
}

// hasCredentials reports whether a node URL can contain an API key, a password or a proxy's token in a query. It
// errs on the side of true, because the URL may be malformed.
func hasCredentials(nodeURL string) bool {
	return strings.Contains(nodeURL, "/key/") || strings.Contains(nodeURL, "tally_") || strings.ContainsAny(nodeURL, "@?")
}

// walletRPC defines the setting for a node URL that the explorer publishes. Its error does not repeat credentials.
func walletRPC(name, doc string, field *string) setting {
	define := func(field *string) setting {
		return text(name, "", doc, "an empty string, "+WalletRPCForm, field, optional(IsWalletRPC))
	}
	s := define(field)
	s.check = func() error {
		if hasCredentials(*field) {
			return define(new(hidden)).check()
		}
		return define(field).check()
	}
	return s
}
