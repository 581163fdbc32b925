// Package deploy has only tests. They check the Dockerfile and the files in deploy/ without
// systemd, Docker or Helm. scripts/check-kit runs the checks that need those tools.
package deploy
