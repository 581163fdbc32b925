// Package deploy has only tests. They check the Dockerfile, the vulnerability check and deploy/ without
// systemd, Docker or Helm. scripts/check-kit and scripts/check-containers run the checks that need those tools.
package deploy
