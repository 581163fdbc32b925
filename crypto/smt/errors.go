package smt

import "errors"

// Errors returned by this package, for use with errors.Is. Each is wrapped with the key
// or version concerned, if there is one.
var (
	// ErrUnknownVersion means that the version was never committed or has been pruned.
	ErrUnknownVersion = errors.New("smt: version is not retained")
	// ErrStale means that a staged version cannot be committed, either because the tree's head has changed
	// since staging or because the version was staged on another tree.
	ErrStale = errors.New("smt: not staged on the current head")
	// ErrClosed means that the stage was already committed or discarded.
	ErrClosed = errors.New("smt: stage was already committed or discarded")
	// ErrVersionOrder means that the version number passed to Commit is not above the latest version number.
	ErrVersionOrder = errors.New("smt: version is not above the head's")
	// ErrKeyLength means that a key is empty or longer than MaxKeyLength.
	ErrKeyLength = errors.New("smt: key length out of range")
	// ErrEmptyValue means that a value is empty. To delete a key, use a nil Value.
	ErrEmptyValue = errors.New("smt: value is empty")
	// ErrDuplicateKey means that a batch changes the same key twice.
	ErrDuplicateKey = errors.New("smt: key occurs twice")
	// ErrKeyOrder means that the keys passed to Build are not strictly ascending.
	ErrKeyOrder = errors.New("smt: keys are not in ascending order")
	// ErrEmptyTree means that the version has no keys. An ics23 absence proof needs a
	// neighbouring key, so none can be produced. The root of 32 zero bytes already
	// shows that every key is absent.
	ErrEmptyTree = errors.New("smt: an empty tree has no proofs")
	// ErrValueMismatch means that the value supplied for a proof differs from the
	// committed value.
	ErrValueMismatch = errors.New("smt: value does not match the committed value")
	// ErrFull means that all node handles or all key handles are in use.
	ErrFull = errors.New("smt: tree is full")
	// ErrProof means that the proof does not prove the claim.
	ErrProof = errors.New("smt: invalid proof")
)
