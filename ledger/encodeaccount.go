package ledger

// The functions in this file let a caller simulate a transaction on a modified state.

// EncodeAccount is the inverse of DecodeAccount.
func EncodeAccount(a *Account) []byte {
	return encode(0, nil, func(w *encoder) { writeAccount(w, a) })
}

// EncodeHolder is the inverse of DecodeHolder, for a holder that is not zero.
func EncodeHolder(h *Holder) []byte {
	return encode(0, nil, func(w *encoder) { writeRecord(w, h) })
}

// EncodeBalance is the inverse of DecodeBalance. A zero balance has no record, so its result is nil.
func EncodeBalance(b *Balance) []byte {
	if b.IsZero() {
		return nil
	}
	return encode(0, nil, func(w *encoder) { writeBalance(w, b) })
}

// EncodeAsset is the inverse of DecodeAsset.
func EncodeAsset(a *Asset) []byte {
	return encode(0, nil, func(w *encoder) { writeRecord(w, a) })
}

// EncodeDeposit is the inverse of DecodeDeposit.
func EncodeDeposit(d *Deposit) []byte {
	return encode(0, nil, func(w *encoder) { writeRecord(w, d) })
}
