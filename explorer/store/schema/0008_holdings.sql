-- Replaces the table balances with tables that an ordinary transfer does not change. The current
-- balance is in the last row of entries.

-- Each pair of an account and an asset that has entries.
CREATE TABLE holdings (
  account BYTEA    NOT NULL,
  extra   SMALLINT NOT NULL,  -- 0 for the account's first four assets, whose entries need no rows in subjects
  asset   BYTEA    NOT NULL,
  funded  SMALLINT NOT NULL,  -- 1 if the balance is not zero
  PRIMARY KEY (account, extra, asset)
) {clustered};

INSERT INTO holdings
SELECT account, 0, asset, CASE WHEN total > {zero} THEN 1 ELSE 0 END FROM balances ORDER BY account, asset;

CREATE UNIQUE INDEX holdings_asset ON holdings (asset, account);

UPDATE holdings SET extra = 1 WHERE (asset, account) IN (
  SELECT asset, account FROM (
    SELECT asset, account, row_number() OVER (PARTITION BY account ORDER BY
      (SELECT position FROM entries e WHERE e.account = b.account AND e.asset = b.asset ORDER BY position, n LIMIT 1),
      (SELECT n FROM entries e WHERE e.account = b.account AND e.asset = b.asset ORDER BY position, n LIMIT 1)) AS place
    FROM balances b WHERE account IN (SELECT account FROM holdings GROUP BY account HAVING count(*) > 4)) numbered
  WHERE place > 4);

-- The indexer checks each changed balance against this index, which is usually small enough to stay in memory.
CREATE INDEX holdings_extra ON holdings (account, asset) WHERE extra = 1;

-- The holders of each asset by balance, and the changes that are not applied to them yet. See ranks.go.
CREATE TABLE ranks (
  key BYTEA NOT NULL PRIMARY KEY  -- asset, total and account
) {clustered};

INSERT INTO ranks
SELECT CAST(asset || total || account AS {bytes}) FROM balances WHERE total > {zero} ORDER BY asset, total, account;

CREATE TABLE rank_changes (
  batch   BIGINT NOT NULL,  -- positive for the changes of one commit; negative for a sorted part of earlier batches
  asset   BYTEA  NOT NULL,
  piece   BIGINT NOT NULL,  -- numbers the rows of a batch and asset, greatest ranks first
  size    BIGINT NOT NULL,  -- the number of changes
  high    BYTEA  NOT NULL,  -- the greatest and the least rank that they add or remove
  low     BYTEA  NOT NULL,
  changes BYTEA  NOT NULL,
  PRIMARY KEY (batch, asset, piece)
);
CREATE INDEX rank_changes_asset ON rank_changes (asset, high, low);

DROP TABLE balances;
