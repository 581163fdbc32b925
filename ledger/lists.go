package ledger

// enumName returns the name of a constant, or "unknown". The constants are numbered from 1, in the order of names.
func enumName[T ~uint8 | ~uint64](value T, names []string) string {
	if value == 0 || uint64(value) > uint64(len(names)) {
		return "unknown"
	}
	return names[value-1]
}

// mapped returns the result of f for each element of list. The result is never nil.
func mapped[T, U any](list []T, f func(T) U) []U {
	out := make([]U, len(list))
	for i, element := range list {
		out[i] = f(element)
	}
	return out
}
