-- Divides the indexes of amounts and references into segments, which segments.go explains. The existing
-- movements become segment 0, however many they are, so the table itself is not rewritten.
ALTER TABLE movements ADD COLUMN segment BIGINT NOT NULL DEFAULT 0;

DROP INDEX movements_amount;
CREATE INDEX movements_amount ON movements (segment, amount, position, n);

DROP INDEX movements_reference;
CREATE INDEX movements_reference ON movements (segment, reference_key, position, n) WHERE reference_key IS NOT NULL;

DROP INDEX movements_hold_reference;
CREATE INDEX movements_hold_reference ON movements (segment, hold_reference_key, position, n) WHERE hold_reference_key IS NOT NULL;
