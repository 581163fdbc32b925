-- The periods from which uptime is computed; periods.go defines them. A height here is that of the
-- block that was voted on, and its time is that of the votes, which is the next block's time. A
-- clock is that time minus the length of all earlier halts, in milliseconds.
CREATE TABLE validator_periods (
  kind         SMALLINT NOT NULL,  -- 1 term, 2 outage, 3 halt
  validator    BYTEA    NOT NULL,  -- a consensus address; 20 zero bytes for a halt
  start_height BIGINT   NOT NULL,
  start_ms     BIGINT   NOT NULL,
  start_clock  BIGINT   NOT NULL,
  end_height   BIGINT,             -- the end columns are NULL while the period continues
  end_ms       BIGINT,
  end_clock    BIGINT,
  key_left     SMALLINT NOT NULL,  -- 1 if the period ended because the key left the validator set
  detected     BIGINT   NOT NULL,  -- the height whose votes created the row; used for rollback
  PRIMARY KEY (kind, validator, start_height)
) {clustered};
CREATE INDEX validator_periods_start ON validator_periods (start_height, validator);
