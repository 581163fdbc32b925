-- The newest version of each allowance. The row remains after the allowance ends. Releases with an
-- earlier schema stop at the first allowance event, so the table always starts empty.
CREATE TABLE allowances (
  allowance BYTEA    NOT NULL PRIMARY KEY,  -- owner, spender, asset and purpose; see AllowanceKey
  owner     BYTEA    NOT NULL,
  spender   BYTEA    NOT NULL,
  ended     SMALLINT NOT NULL,              -- 1 after an allowanceEnded event, until the next grant
  record    TEXT     NOT NULL
) {clustered};
CREATE INDEX allowances_owner ON allowances (owner, allowance) WHERE ended = 0;
CREATE INDEX allowances_spender ON allowances (spender, allowance) WHERE ended = 0;
