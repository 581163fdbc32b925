package store

import "slices"

// Captures is the movements table with the additional columns of a capture. Other movements omit these columns,
// so that they add nothing to the cost of writing a transfer.
var Captures = &Table{Movements.name, slices.Concat(Movements.columns, []string{"hold_reference", "hold_reference_key"}), nil}
