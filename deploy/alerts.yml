# Prometheus alert rules. Each description gives the first steps, and runbook_url has the details.
# `tally doctor` checks the same conditions, except TallystickDown and TallystickStateGrowsFast.
#
#   rule_files: [alerts.yml]
#   scrape_configs:
#     - job_name: tallystick                                # TallystickDown selects this job
#       static_configs: [{targets: ["127.0.0.1:9464"]}]     # metrics.listen of each node
#
# Also list the --metrics-listen address of each standalone explorer as a target.
groups:
  - name: tallystick
    rules:
      - alert: TallystickDown
        expr: up{job="tallystick"} == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} is not responding"
          description: "Check that the process is running. `journalctl -u tally` shows why a node stopped. A standalone explorer also does not respond while it migrates its database, so read its log first."
          runbook_url: https://github.com/tallystick/tallystick/blob/main/docs/reference/alerts.md#tallystickdown

      - alert: TallystickNotReady
        expr: tallystick_node_ready == 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} is not ready for clients"
          description: "`tally health --home /srv/tally --ready` lists the reasons. Meanwhile, send clients to another node."
          runbook_url: https://github.com/tallystick/tallystick/blob/main/docs/reference/alerts.md#tallysticknotready

      # The threshold is six heartbeats. Raise it if you raise
      # consensus.heartbeat_interval.
      - alert: TallystickNoBlocks
        expr: tallystick_node_seconds_since_commit > 60
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has not committed a block for {{ $value | humanizeDuration }}"
          description: "If all nodes are affected, the chain has halted: `tally status` lists the validators whose votes are missing, so contact their operators. If those validators are lost permanently, with their keys, the members must continue as a successor network. If only this node is affected, check its connections."
          runbook_url: https://github.com/tallystick/tallystick/blob/main/docs/reference/alerts.md#tallysticknoblocks

      - alert: TallystickBehind
        expr: tallystick_node_catching_up == 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is behind the network"
          description: "`tally status` shows the reason. If no peer retains the next block, use `tally join` or `tally archive restore`."
          runbook_url: https://github.com/tallystick/tallystick/blob/main/docs/reference/alerts.md#tallystickbehind

      - alert: TallystickIndexBehind
        # A node that is far behind indexes its blocks in batches of 64, so two batches of lag are normal.
        expr: >-
          tallystick_app_height - tallystick_node_index_height > 10
          unless on (instance)
          (tallystick_app_height - tallystick_node_index_height <= 128 and on (instance) tallystick_node_catching_up == 1)
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The receipt index of {{ $labels.instance }} is {{ $value }} blocks behind"
          description: "Receipts are delayed. The log shows whether the disk is slow or the index is being rebuilt."
          runbook_url: https://github.com/tallystick/tallystick/blob/main/docs/reference/alerts.md#tallystickindexbehind

      - alert: TallystickPeersMissing
        expr: tallystick_node_peers_connected < tallystick_node_peers_configured
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is connected to {{ $value }} peers, fewer than configured"
          description: "`tally peers` lists the missing peers. Check whether they are down, have changed address, or are blocked by a firewall. Delete a retired node with `tally config remove-peers`, and run `systemctl reload tally`."
          runbook_url: https://github.com/tallystick/tallystick/blob/main/docs/reference/alerts.md#tallystickpeersmissing

      - alert: TallystickVotesHeld
        expr: tallystick_node_votes_held == 1
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "The validator {{ $labels.instance }} is not voting"
          description: "The log has the reason. If the remote signer is offline, start it. If double-sign protection has paused voting, it resumes after four blocks. If the chain is halted, follow the runbook before you run `tally resume-votes`, because resuming at a committed height forks the chain."
          runbook_url: https://github.com/tallystick/tallystick/blob/main/docs/reference/alerts.md#tallystickvotesheld

      # A single commit often lacks a healthy validator's vote, so these two count consecutive blocks.
      - alert: TallystickValidatorNotSigning
        expr: tallystick_validator_missed_blocks{own="true"} >= 50
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "The validator {{ $labels.instance }} has not signed the last {{ $value }} blocks"
          description: "Run `tally doctor`, and read the logs of the node and its signer. The chain halts if a third of the voting power stops signing."
          runbook_url: https://github.com/tallystick/tallystick/blob/main/docs/reference/alerts.md#tallystickvalidatornotsigning

      - alert: TallystickOtherValidatorNotSigning
        expr: min by (member, validator) (tallystick_validator_missed_blocks{own="false"}) >= 50
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The validator {{ $labels.validator }} ({{ $labels.member }}) has not signed the last {{ $value }} blocks"
          description: "Ask its operator to run `tally doctor`. If it is your member's validator, its node is down or has the wrong consensus key."
          runbook_url: https://github.com/tallystick/tallystick/blob/main/docs/reference/alerts.md#tallystickothervalidatornotsigning

      - alert: TallystickCommitStuck
        expr: tallystick_node_commit_blocked_seconds >= 30
        labels: {severity: critical}
        annotations:
          summary: "A commit on {{ $labels.instance }} has been stuck for {{ $value | humanizeDuration }}"
          description: "Check the node's disk and the kernel log, then restart the node."
          runbook_url: https://github.com/tallystick/tallystick/blob/main/docs/reference/alerts.md#tallystickcommitstuck

      - alert: TallystickStorageDamaged
        expr: tallystick_storage_damaged_files > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has {{ $value }} damaged files"
          description: "Check the disk. `tally doctor` names each file and its remedy."
          runbook_url: https://github.com/tallystick/tallystick/blob/main/docs/reference/alerts.md#tallystickstoragedamaged

      - alert: TallystickConflictingHistory
        expr: tallystick_conflicting_history == 1
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has evidence of a validly signed conflicting history"
          description: "The chain has forked. Stop accepting payments, keep the evidence that `tally doctor` names, and contact the other operators."
          runbook_url: https://github.com/tallystick/tallystick/blob/main/docs/reference/alerts.md#tallystickconflictinghistory

      - alert: TallystickFaultyMember
        expr: tallystick_node_peer_faults_total unless (tallystick_node_peer_faults_total == tallystick_node_peer_faults_total offset 1h)
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has rejected faulty messages from {{ $labels.member }} in the last hour"
          description: "The member's node is broken or dishonest. Contact its operator and the other members."
          runbook_url: https://github.com/tallystick/tallystick/blob/main/docs/reference/alerts.md#tallystickfaultymember

      - alert: TallystickPeersDiverged
        expr: tallystick_diverged_peers > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has disconnected {{ $value }} peers that have a different history"
          description: "The node's log names them. Compare block hashes with their operators before changing any data."
          runbook_url: https://github.com/tallystick/tallystick/blob/main/docs/reference/alerts.md#tallystickpeersdiverged

      - alert: TallystickUpgradeUnsupported
        expr: tallystick_node_unsupported_upgrade_height > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} will halt at block {{ $value | printf \"%.0f\" }}, because its release does not support the scheduled upgrade"
          description: "Install the release that `tally doctor` names before that block."
          runbook_url: https://github.com/tallystick/tallystick/blob/main/docs/reference/alerts.md#tallystickupgradeunsupported

      - alert: TallystickOwnAdminRecovery
        expr: tallystick_admin_recovery_effect_timestamp_seconds{own="true"} > 0
        labels: {severity: critical}
        annotations:
          summary: "The members voted to replace the admin keys of your member, {{ $labels.member }}, at {{ $value | humanizeTimestamp }}"
          description: "Check the new keys with `tally member show`. Unless your organisation requested the recovery and has those keys, run `tally member cancel-recovery` with the current admin keys now."
          runbook_url: https://github.com/tallystick/tallystick/blob/main/docs/reference/alerts.md#tallystickownadminrecovery

      - alert: TallystickOtherAdminRecovery
        expr: max by (member, admin) (tallystick_admin_recovery_effect_timestamp_seconds{own="false"})
        labels: {severity: warning}
        annotations:
          summary: "The members voted to replace the admin keys of {{ $labels.member }} at {{ $value | humanizeTimestamp }}"
          description: "Confirm over a separate channel that the member requested the recovery. If it did not, it must run `tally member cancel-recovery` before that time."
          runbook_url: https://github.com/tallystick/tallystick/blob/main/docs/reference/alerts.md#tallystickotheradminrecovery

      - alert: TallystickArchiveFailing
        expr: tallystick_archive_failing == 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has a missing, damaged or unwritable archive"
          description: "The node's log has the cause. Check that the volume is mounted and has free space. Unarchived blocks are not pruned."
          runbook_url: https://github.com/tallystick/tallystick/blob/main/docs/reference/alerts.md#tallystickarchivefailing

      # The archive is written in ranges of 1,000 blocks, so it normally lags by up to that many.
      - alert: TallystickArchiveBehind
        expr: tallystick_app_height - tallystick_archive_height > 2000
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "The archive of {{ $labels.instance }} is {{ $value }} blocks behind"
          description: "The archive's disk is too slow or has stopped responding. Check it and the node's log."
          runbook_url: https://github.com/tallystick/tallystick/blob/main/docs/reference/alerts.md#tallystickarchivebehind

      # Assumes daily backups. It cannot fire before the first backup has succeeded.
      - alert: TallystickBackupOld
        expr: time() - tallystick_backup_last_success_timestamp_seconds > 26 * 3600
        labels: {severity: warning}
        annotations:
          summary: "The last successful backup of {{ $labels.instance }} is {{ $value | humanizeDuration }} old"
          description: "Run `tally backup` and read its error. Do not delete the existing backup to make it succeed."
          runbook_url: https://github.com/tallystick/tallystick/blob/main/docs/reference/alerts.md#tallystickbackupold

      - alert: TallystickDiskFills
        expr: predict_linear(tallystick_node_disk_available_bytes[1d], 7 * 86400) < 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "The disk of {{ $labels.instance }} will be full within 7 days"
          description: "The node stops before the disk is full. Free some space, or move the home directory to a larger disk. Enabling pruning with `storage.keep` frees nothing for one retention period, so only a short retention helps soon."
          runbook_url: https://github.com/tallystick/tallystick/blob/main/docs/reference/alerts.md#tallystickdiskfills

      - alert: TallystickStateLarge
        expr: tallystick_state_memory_bytes / tallystick_node_memory_limit_bytes > 0.5
        labels: {severity: warning}
        annotations:
          summary: "The state needs {{ $value | humanizePercentage }} of the memory of {{ $labels.instance }}"
          description: "Add memory, or raise the limit of the node's container or systemd unit. `tally doctor` names the member that is growing the state."
          runbook_url: https://github.com/tallystick/tallystick/blob/main/docs/reference/alerts.md#tallystickstatelarge

      # The member is not a label, because each change of the fastest member would restart the 10 minutes.
      - alert: TallystickStateGrowsFast
        expr: |
          predict_linear(tallystick_state_memory_bytes[10m], 6 * 3600) > tallystick_node_memory_limit_bytes
          unless on (instance) tallystick_node_catching_up == 1
        for: 10m
        labels: {severity: critical}
        annotations:
          summary: >-
            The state would fill the memory of {{ $labels.instance }} within 6 hours
            {{- with printf "topk(1, delta(tallystick_state_growth_records{instance=%q}[10m]) > 0)" $labels.instance | query }};
            the fastest growth is by {{ . | first | label "member" }}{{ end }}
          description: "Ask the member whether the growth is expected, and when it will end. The member can freeze the account responsible, or the other members can vote to."
          runbook_url: https://github.com/tallystick/tallystick/blob/main/docs/reference/alerts.md#tallystickstategrowsfast

      - alert: TallystickMemberNearGrowthLimit
        expr: tallystick_state_daily_used_records / ignoring (admin, member) group_left tallystick_state_daily_limit_records > 0.8
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.member }} used {{ $value | humanizePercentage }} of today's limit on new records"
          description: "At the limit, those accounts cannot create accounts, balances or holds until 00:00 UTC. If the growth is expected, propose a higher limit with `tally proposal create --set-parameter maxNewRecords=N`."
          runbook_url: https://github.com/tallystick/tallystick/blob/main/docs/reference/alerts.md#tallystickmemberneargrowthlimit

      - alert: TallystickCertificateExpires
        expr: (tallystick_node_tls_certificate_expiry_seconds > 0) - time() < 14 * 86400
        labels: {severity: warning}
        annotations:
          summary: "The TLS certificate of {{ $labels.instance }} expires in {{ $value | humanizeDuration }}"
          description: "Install the new certificate and run `systemctl reload tally`."
          runbook_url: https://github.com/tallystick/tallystick/blob/main/docs/reference/alerts.md#tallystickcertificateexpires

      - alert: TallystickClockOff
        expr: abs(tallystick_node_clock_offset_seconds) > 5
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The clock of {{ $labels.instance }} differs from the other nodes' clocks by {{ $value | humanizeDuration }}"
          description: "Synchronise the clock with NTP. A node that is more than a minute behind rejects blocks."
          runbook_url: https://github.com/tallystick/tallystick/blob/main/docs/reference/alerts.md#tallystickclockoff

      - alert: TallystickReloadRefused
        expr: tallystick_node_reload_failed == 1
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} failed to reload its settings or API keys"
          description: "The old settings remain in effect, so a revoked API key still works. Find the error with `journalctl -u tally`, correct it, and run `systemctl reload tally`."
          runbook_url: https://github.com/tallystick/tallystick/blob/main/docs/reference/alerts.md#tallystickreloadrefused

      - alert: TallystickUnsafeSetting
        expr: tallystick_node_unsafe_settings > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} started with {{ $value }} unsafe settings"
          description: "The node has closed any service that they affect, and still takes part in consensus. The log and `tally config check` name each setting and its remedy. Correct them, and restart the node."
          runbook_url: https://github.com/tallystick/tallystick/blob/main/docs/reference/alerts.md#tallystickunsafesetting

      - alert: TallystickAccessLogUnwritable
        expr: tallystick_access_log_unwritable > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot write its access log"
          description: "Calls are served without a record. The server's own log has the cause. Make the directory writable, free some disk space, or choose another directory."
          runbook_url: https://github.com/tallystick/tallystick/blob/main/docs/reference/alerts.md#tallystickaccesslogunwritable

      - alert: TallystickAccessLogDropped
        expr: |
          sum without (reason) (increase(tallystick_access_log_dropped_lines_total[15m])) > 0
          unless tallystick_access_log_unwritable > 0
        labels: {severity: warning}
        annotations:
          summary: "The access log of {{ $labels.instance }} has lost lines"
          description: "Some calls of the last 15 minutes have no record, because the log's disk was too slow, full or unwritable. If this recurs, move the log to another disk."
          runbook_url: https://github.com/tallystick/tallystick/blob/main/docs/reference/alerts.md#tallystickaccesslogdropped

      - alert: TallystickWebhookLate
        expr: |
          tallystick_webhook_lag_blocks > 100
          unless ignoring (reason) tallystick_webhook_stuck{reason=~"pruned|history_changed"}
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "The webhook {{ $labels.webhook }} of {{ $labels.instance }} is {{ $value }} blocks behind"
          description: "The log shows whether the receiver is down, slow or rejecting deliveries. Nothing is lost: delivery resumes when the receiver recovers."
          runbook_url: https://github.com/tallystick/tallystick/blob/main/docs/reference/alerts.md#tallystickwebhooklate

      - alert: TallystickWebhookStopped
        expr: tallystick_webhook_stuck{reason=~"pruned|history_changed"} == 1
        labels: {severity: critical}
        annotations:
          summary: "The webhook {{ $labels.webhook }} of {{ $labels.instance }} has stopped: {{ $labels.reason }}"
          description: "Delivery does not resume automatically. `tally doctor` and the node's log give the remedy."
          runbook_url: https://github.com/tallystick/tallystick/blob/main/docs/reference/alerts.md#tallystickwebhookstopped

      # The first condition covers an explorer in a node, and the second a standalone one.
      - alert: TallystickExplorerBehind
        expr: |
          tallystick_node_explorer_height < tallystick_node_index_height offset 5m
          or tally_explorer_block_age_seconds > 300
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The explorer of {{ $labels.instance }} is more than 5 minutes behind"
          description: "Pages and statements lack recent payments. The log shows whether the database is unavailable, full or being rebuilt. For a standalone explorer, also check its clock, and that its nodes are reachable and have new blocks."
          runbook_url: https://github.com/tallystick/tallystick/blob/main/docs/reference/alerts.md#tallystickexplorerbehind

      - alert: TallystickExplorerWrong
        expr: tally_explorer_differences > 0
        labels: {severity: critical}
        annotations:
          summary: "The explorer of {{ $labels.instance }} differs from the ledger in {{ $value }} places"
          description: "The explorer's /network#differences page lists the differences. Reindex with `--from 0`. Later comparisons then clear the differences; report a bug if differences remain or new ones appear."
          runbook_url: https://github.com/tallystick/tallystick/blob/main/docs/reference/alerts.md#tallystickexplorerwrong
