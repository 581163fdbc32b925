-- Finds transactions by hash; segments.go explains the segments, and hashes.go the short hashes.
DROP INDEX transactions_hash;

CREATE TABLE transaction_hashes (
  segment    BIGINT NOT NULL,  -- the number of earlier transactions, divided by 131072
  short_hash BYTEA  NOT NULL,  -- the first four and the last two bytes of the hash
  position   BIGINT NOT NULL,
  PRIMARY KEY (segment, short_hash, position)
) {clustered};

INSERT INTO transaction_hashes
SELECT (row_number() OVER (ORDER BY position) - 1) / 131072, CAST(substr(hash, 1, 4) || substr(hash, 31) AS {bytes}), position
FROM transactions ORDER BY 1, 2, 3;
