package ledger

// enumName returns the name of a constant, or "unknown". The constants are numbered from 1, in the order of names.
func enumName[T ~uint8 | ~uint64](value T, names []string) string {
	if value == 0 || uint64(value) > uint64(len(names)) {
		return "unknown"
	}
	return names[value-1]
}
