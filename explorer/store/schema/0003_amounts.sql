-- Supports searching movements by amount, in the asset's smallest unit.
CREATE INDEX IF NOT EXISTS movements_amount ON movements (amount, position, n);
