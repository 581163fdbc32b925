// Package deploy has only tests. They check the Dockerfile, the vulnerability check and deploy/ without
// systemd, Docker or Helm. scripts/check-kit runs the checks that need those tools.
package deploy
