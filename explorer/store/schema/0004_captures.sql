-- A capture carries the reference of its hold, so that it can be shown and found by that reference.
-- Both columns are NULL for other movements, and if the hold has no reference.
ALTER TABLE movements ADD COLUMN hold_reference TEXT;
ALTER TABLE movements ADD COLUMN hold_reference_key BYTEA;  -- normalized like reference_key

-- Type 22 is holdCreated, and type 23 is holdCaptured.
UPDATE movements SET (hold_reference, hold_reference_key) = (
  SELECT placed.reference, placed.reference_key
  FROM holds JOIN movements placed ON placed.position = holds.created AND placed.hold = holds.hold AND placed.type = 22
  WHERE holds.hold = movements.hold AND placed.reference_key IS NOT NULL)
WHERE type = 23;

CREATE INDEX movements_hold_reference ON movements (hold_reference_key, position, n) WHERE hold_reference_key IS NOT NULL;
