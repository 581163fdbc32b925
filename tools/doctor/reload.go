package doctor

import (
	"slices"
	"strings"
	"time"

	"github.com/tallystick/tallystick/node/api"
)

const (
	// minCertificateLife is the remaining validity below which a certificate is reported, as in deploy/alerts.yml.
	minCertificateLife = 14 * day
	reloadSettings     = "send the node SIGHUP (`systemctl reload tally`)"
)

// refusedReload finds a node that still uses its old settings, even if the files have since been corrected.
func refusedReload(e *evidence) []Finding {
	if sample(e.metrics, "tallystick_node_reload_failed") == 0 {
		return nil
	}
	return []Finding{{Severity: Warning, Problem: "the node rejected the last reload of its settings",
		Cost:   "the old settings remain in effect, so a revoked API key still works",
		Remedy: "correct the error that the node's log names, and " + reloadSettings}}
}

// servedCertificate finds a node that still serves an expiring certificate after its file was replaced.
func servedCertificate(e *evidence) []Finding {
	expiry := time.Unix(int64(sample(e.metrics, "tallystick_node_tls_certificate_expiry_seconds")), 0)
	if expiry.Unix() == 0 || expiry.Sub(e.now) >= minCertificateLife {
		return nil
	}
	if slices.ContainsFunc(configuration(e), func(f Finding) bool { return strings.HasPrefix(f.Problem, api.CertificateWarning) }) {
		return nil // the file is already reported
	}
	return []Finding{{Severity: Warning,
		Problem: "the node serves a TLS certificate that is valid only until " + expiry.UTC().Format(time.RFC3339),
		Cost:    "clients reject an expired certificate",
		Remedy:  "check that rpc.tls_cert has the new certificate, and " + reloadSettings}}
}
