# promtool test rules alerts_test.yml
rule_files: [alerts.yml]
evaluation_interval: 1m
tests:
  # Each instance has one problem, and only the matching alert fires.
  - interval: 1m
    input_series:
      - {series: 'up{job="tallystick", instance="down"}', values: 0x1500}
      - {series: 'tallystick_node_ready{instance="unready"}', values: 0x1500}
      - {series: 'tallystick_node_seconds_since_commit{instance="still"}', values: 0+60x1500}
      - {series: 'tallystick_node_catching_up{instance="behind"}', values: 1x1500}
      - {series: 'tallystick_app_height{instance="behind"}', values: 100+64000x1500}
      - {series: 'tallystick_node_index_height{instance="behind"}', values: 64+64000x1500}
      - {series: 'tallystick_app_height{instance="index"}', values: 100x1500}
      - {series: 'tallystick_node_index_height{instance="index"}', values: 89x1500}
      - {series: 'tallystick_node_peers_connected{instance="peers"}', values: 2x1500}
      - {series: 'tallystick_node_peers_configured{instance="peers"}', values: 3x1500}
      - {series: 'tallystick_node_votes_held{instance="held"}', values: 1x1500}
      # At 10 MB a minute, 100 GB lasts just under 7 days.
      - {series: 'tallystick_node_disk_available_bytes{instance="disk"}', values: 1e11-1e7x1500}
      - {series: 'tallystick_node_tls_certificate_expiry_seconds{instance="certificate"}', values: 1200000x1500}
      - {series: 'tallystick_node_clock_offset_seconds{instance="clock"}', values: -6x1500}
      - {series: 'tallystick_node_reload_failed{instance="reload"}', values: 1x1500}
      - {series: 'tallystick_node_unsafe_settings{instance="unsafe"}', values: 1x1500}
      - {series: 'tallystick_webhook_lag_blocks{instance="webhook", webhook="erp"}', values: 101x1500}
      - {series: 'tally_explorer_differences{instance="explorer"}', values: 1x1500}
      - {series: 'tallystick_validator_missed_blocks{instance="signer", own="true"}', values: 0+6x1500}
      - {series: 'tallystick_node_commit_blocked_seconds{instance="stuck"}', values: 0+60x1500}
      - {series: 'tallystick_storage_damaged_files{instance="damaged"}', values: 1x1500}
      - {series: 'tallystick_storage_damaged_files{instance="intact"}', values: 0x1500}
      - {series: 'tallystick_conflicting_history{instance="fork"}', values: 1x1500}
      - {series: 'tallystick_node_peer_faults_total{instance="attacked", member="Bank B"}', values: 1+1x1500}
      - {series: 'tallystick_node_peer_faults_total{instance="attacked long ago", member="Bank B"}', values: 1x1500}
      - {series: 'tallystick_diverged_peers{instance="diverged"}', values: 1x1500}
      - {series: 'tallystick_node_unsupported_upgrade_height{instance="upgrade"}', values: 2000000x1500}
      - {series: 'tallystick_archive_failing{instance="unmounted"}', values: 1x1500}
      - {series: 'tallystick_app_height{instance="archive"}', values: 1000+6x1500}
      - {series: 'tallystick_archive_height{instance="archive"}', values: 1000x1500}
      - {series: 'tallystick_backup_last_success_timestamp_seconds{instance="backup"}', values: -7300x1500}
      - {series: 'tallystick_validator_missed_blocks{instance="witness", own="false", member="Bank B", validator="B"}', values: 0+6x1500}
      - {series: 'tallystick_admin_recovery_effect_timestamp_seconds{instance="recovered", own="true", member="Bank A", admin="A"}', values: 604800x1500}
      - {series: 'tallystick_admin_recovery_effect_timestamp_seconds{instance="witness", own="false", member="Bank B", admin="B"}', values: 604800x1500}
      - {series: 'tallystick_admin_recovery_effect_timestamp_seconds{instance="replica", own="false", member="Bank B", admin="B"}', values: 604800x1500}
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 1d
        exp_samples:
          - {labels: '{alertname="TallystickDown", instance="down"}', value: 1}
          - {labels: '{alertname="TallystickNotReady", instance="unready"}', value: 1}
          - {labels: '{alertname="TallystickNoBlocks", instance="still"}', value: 1}
          - {labels: '{alertname="TallystickBehind", instance="behind"}', value: 1}
          - {labels: '{alertname="TallystickIndexBehind", instance="index"}', value: 1}
          - {labels: '{alertname="TallystickPeersMissing", instance="peers"}', value: 1}
          - {labels: '{alertname="TallystickVotesHeld", instance="held"}', value: 1}
          - {labels: '{alertname="TallystickDiskFills", instance="disk"}', value: 1}
          - {labels: '{alertname="TallystickCertificateExpires", instance="certificate"}', value: 1}
          - {labels: '{alertname="TallystickClockOff", instance="clock"}', value: 1}
          - {labels: '{alertname="TallystickReloadRefused", instance="reload"}', value: 1}
          - {labels: '{alertname="TallystickUnsafeSetting", instance="unsafe"}', value: 1}
          - {labels: '{alertname="TallystickWebhookLate", instance="webhook"}', value: 1}
          - {labels: '{alertname="TallystickExplorerWrong", instance="explorer"}', value: 1}
          - {labels: '{alertname="TallystickValidatorNotSigning", instance="signer"}', value: 1}
          - {labels: '{alertname="TallystickCommitStuck", instance="stuck"}', value: 1}
          - {labels: '{alertname="TallystickStorageDamaged", instance="damaged"}', value: 1}
          - {labels: '{alertname="TallystickConflictingHistory", instance="fork"}', value: 1}
          - {labels: '{alertname="TallystickFaultyMember", instance="attacked"}', value: 1}
          - {labels: '{alertname="TallystickPeersDiverged", instance="diverged"}', value: 1}
          - {labels: '{alertname="TallystickUpgradeUnsupported", instance="upgrade"}', value: 1}
          - {labels: '{alertname="TallystickArchiveFailing", instance="unmounted"}', value: 1}
          - {labels: '{alertname="TallystickArchiveBehind", instance="archive"}', value: 1}
          - {labels: '{alertname="TallystickBackupOld", instance="backup"}', value: 1}
          - {labels: '{alertname="TallystickOtherValidatorNotSigning"}', value: 1}
          - {labels: '{alertname="TallystickOwnAdminRecovery", instance="recovered"}', value: 1}
          - {labels: '{alertname="TallystickOtherAdminRecovery"}', value: 1}

  # A healthy node on an idle network without TLS triggers no alerts.
  - interval: 1m
    input_series:
      - {series: 'up{job="tallystick"}', values: 1x1500}
      - {series: tallystick_node_ready, values: 1x1500}
      - {series: tallystick_node_seconds_since_commit, values: 10x1500}
      - {series: tallystick_node_catching_up, values: 0x1500}
      - {series: tallystick_app_height, values: 0+6x1500}
      - {series: tallystick_node_index_height, values: 0+6x1500}
      - {series: tallystick_node_peers_connected, values: 3x1500}
      - {series: tallystick_node_peers_configured, values: 3x1500}
      - {series: tallystick_node_votes_held, values: 0x1500}
      - {series: tallystick_node_disk_available_bytes, values: 1e11-1e6x1500}
      - {series: tallystick_node_tls_certificate_expiry_seconds, values: 0x1500}
      - {series: tallystick_node_clock_offset_seconds, values: 0.1x1500}
      - {series: tallystick_node_reload_failed, values: 0x1500}
      - {series: tallystick_node_unsafe_settings, values: 0x1500}
      - {series: 'tallystick_webhook_lag_blocks{webhook="erp"}', values: 6x1500}
      - {series: tally_explorer_differences, values: 0x1500}
      # Every sample lacks some votes, as with distant validators.
      - {series: 'tallystick_validator_missed_blocks{own="true", validator="A"}', values: 3x1500}
      - {series: 'tallystick_validator_missed_blocks{own="false", validator="B"}', values: 20x1500}
      - {series: tallystick_node_commit_blocked_seconds, values: 2x1500}
      - {series: tallystick_node_unsupported_upgrade_height, values: 0x1500}
      - {series: tallystick_conflicting_history, values: 0x1500}
      - {series: tallystick_diverged_peers, values: 0x1500}
      - {series: tallystick_archive_failing, values: 0x1500}
      - {series: tallystick_archive_height, values: -999+6x1500}
      - {series: tallystick_backup_last_success_timestamp_seconds, values: -3600x1500}
    promql_expr_test:
      - {expr: ALERTS, eval_time: 1d, exp_samples: []}

  # A stopped webhook is not also late. An explorer is behind if it is slow or has no database, but not if blocks are fast.
  - interval: 1m
    input_series:
      - {series: 'tallystick_webhook_lag_blocks{instance="pruned", webhook="erp"}', values: 500x30}
      - {series: 'tallystick_webhook_stuck{instance="pruned", webhook="erp", reason="pruned"}', values: 1x30}
      - {series: 'tallystick_webhook_stuck{instance="retrying", webhook="erp", reason="failing"}', values: 1x30}
      - {series: 'tallystick_node_index_height{instance="closed"}', values: 10+6x30}
      - {series: 'tallystick_node_explorer_height{instance="closed"}', values: 0x30}
      - {series: 'tallystick_node_explorer_height{instance="slow"}', values: 10+1x30}
      - {series: 'tallystick_node_index_height{instance="slow"}', values: 10+6x30}
      - {series: 'tallystick_node_index_height{instance="fast"}', values: 200+6000x30}
      - {series: 'tallystick_node_explorer_height{instance="fast"}', values: 0+6000x30}
      - {series: 'tally_explorer_block_age_seconds{instance="current"}', values: 10x30}
      - {series: 'tally_explorer_block_age_seconds{instance="stalled"}', values: 10+60x30}
      - {series: 'tally_explorer_block_age_seconds{instance="unreadable"}', values: Inf+0x30}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 25m
        exp_samples:
          - {labels: '{alertname="TallystickWebhookStopped"}', value: 1}
          - {labels: '{alertname="TallystickExplorerBehind"}', value: 4}

  # An unwritable access log raises only its own alert. An old loss, and calls over the log's limit, raise none.
  - interval: 1m
    input_series:
      - {series: 'tallystick_access_log_unwritable{instance="read-only"}', values: 1x30}
      - {series: 'tallystick_access_log_dropped_lines_total{instance="read-only", reason="unwritable"}', values: 0+60x30}
      - {series: 'tallystick_access_log_unwritable{instance="slow"}', values: 0x30}
      - {series: 'tallystick_access_log_dropped_lines_total{instance="slow", reason="blocked"}', values: 0x24 7x5}
      - {series: 'tallystick_access_log_dropped_lines_total{instance="recovered", reason="diskFull"}', values: 0x4 7x25}
      - {series: 'tallystick_access_log_omitted_lines_total{instance="flooded"}', values: 0+6000x30}
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 30m
        exp_samples:
          - {labels: '{alertname="TallystickAccessLogUnwritable", instance="read-only"}', value: 1}
          - {labels: '{alertname="TallystickAccessLogDropped", instance="slow"}', value: 1}

  # The alerts on the state name the member responsible. A healthy node, or one whose memory is unknown, has none.
  - interval: 1m
    input_series:
      - {series: 'tallystick_state_memory_bytes{instance="large"}', values: 41e8x30}
      - {series: 'tallystick_node_memory_limit_bytes{instance="large"}', values: 8e9x30}
      - {series: 'tallystick_state_memory_bytes{instance="flooded"}', values: 1e8+7e7x30}
      - {series: 'tallystick_node_memory_limit_bytes{instance="flooded"}', values: 8e9x30}
      - {series: 'tallystick_state_memory_bytes{instance="healthy"}', values: 39e8+1e5x30}
      - {series: 'tallystick_node_memory_limit_bytes{instance="healthy"}', values: 8e9x30}
      - {series: 'tallystick_state_memory_bytes{instance="unknown"}', values: 9e9+7e7x30}
      - {series: 'tallystick_state_growth_records{instance="flooded", member="Bank A", admin="A"}', values: 0+9e5x5 45e5x24} # the fastest at first
      - {series: 'tallystick_state_growth_records{instance="flooded", member="Bank B", admin="B"}', values: 0+14e4x30}
      - {series: 'tallystick_state_growth_records{instance="healthy", member="Bank A", admin="A"}', values: 0+200x30}
      - {series: 'tallystick_state_growth_records{instance="unknown", member="Bank B", admin="B"}', values: 0+14e4x30}
      - {series: 'tallystick_state_memory_bytes{instance="syncing"}', values: 1e8+7e7x30}
      - {series: 'tallystick_node_memory_limit_bytes{instance="syncing"}', values: 8e9x30}
      - {series: 'tallystick_state_growth_records{instance="syncing", member="Bank B", admin="B"}', values: 0+14e4x30}
      - {series: 'tallystick_node_catching_up{instance="syncing"}', values: 1x30}
      - {series: 'tallystick_state_daily_limit_records{instance="limited"}', values: 4e6x30}
      - {series: 'tallystick_state_daily_used_records{instance="limited", member="Bank A", admin="A"}', values: 32e5x30}
      - {series: 'tallystick_state_daily_used_records{instance="limited", member="Bank B", admin="B"}', values: 33e5x30}
    promql_expr_test:
      - expr: count by (alertname, instance, member) (ALERTS{alertstate="firing", alertname!="TallystickBehind"})
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="TallystickStateLarge", instance="large"}', value: 1}
          - {labels: '{alertname="TallystickStateGrowsFast", instance="flooded"}', value: 1}
          - {labels: '{alertname="TallystickMemberNearGrowthLimit", instance="limited", member="Bank B"}', value: 1}
    alert_rule_test:
      - alertname: TallystickStateGrowsFast
        eval_time: 20m
        exp_alerts:
          - exp_labels: {instance: flooded, severity: critical}
            exp_annotations:
              summary: "The state would fill the memory of flooded within 6 hours; the fastest growth is by Bank B"
              description: "Ask the member whether the growth is expected, and when it will end. The member can freeze the account responsible, or the other members can vote to."
              runbook_url: https://github.com/tallystick/tallystick/blob/main/docs/reference/alerts.md#tallystickstategrowsfast

  # While a node catches up, only a lag of more than two batches counts.
  - interval: 1m
    input_series:
      - {series: 'tallystick_node_catching_up{instance="stuck"}', values: 1x10}
      - {series: 'tallystick_app_height{instance="stuck"}', values: 200x10}
      - {series: 'tallystick_node_index_height{instance="stuck"}', values: 71x10}
    promql_expr_test:
      - expr: count by (instance) (ALERTS{alertstate="firing", alertname=~".*IndexBehind"})
        eval_time: 8m
        exp_samples:
          - {labels: '{instance="stuck"}', value: 1}
