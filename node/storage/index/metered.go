package index

// Metered returns a view of the index that calls fit with the stored size of receipts or block-level events, before it
// decodes them. If fit fails, the read returns an error that wraps that one, and the index does not count as damaged.
func (x *Index) Metered(fit func(storedBytes int) error) *Index { return &Index{x.shared, fit} }

// refusal is an error of the function that was passed to Metered.
type refusal struct{ error }

func (r refusal) Unwrap() error { return r.error }

// mayDecode asks a metered view's function for permission to decode the given number of stored bytes.
func (x *Index) mayDecode(storedBytes int) error {
	if x.fit == nil {
		return nil
	}
	if err := x.fit(storedBytes); err != nil {
		return refusal{err}
	}
	return nil
}
