package doctor

import "time"

// maxBackupAge assumes daily backups, as in deploy/alerts.yml.
const maxBackupAge = 26 * time.Hour

// oldBackup finds a running node whose backups have stopped succeeding.
func oldBackup(e *evidence) []Finding {
	last := time.Unix(int64(sample(e.metrics, "tallystick_backup_last_success_timestamp_seconds")), 0)
	if last.Unix() == 0 || e.now.Sub(last) <= maxBackupAge {
		return nil
	}
	return []Finding{{Severity: Warning,
		Problem: "the last successful backup is from " + last.UTC().Format(time.RFC3339),
		Cost:    "the backup lacks all later blocks",
		Remedy: "run `tally backup` and read any error, but do not delete the backup to make it succeed; " +
			"if this node needs no daily backup, delete data/last-backup in its home directory"}}
}
