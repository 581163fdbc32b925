// Package sweep tests that every field of every peer message has a stated range, and that no value of a field harms an
// honest node.
//
// ranges.txt states each field's range, or excludes the field with a reason. A test in package node compares that table
// with the channels of a real node (ranges.go).
//
// A subject is a valid message in one situation, such as the block that a member proposes or the block with which it
// answers a request (subjects.go). A Case changes one field of a subject to a boundary or empty value
// (cases.go, fields.go and values.go), and recomputes the hashes and the member's signatures (seal.go):
//
//	proposed-block                                   the control: the valid message
//	proposed-block:Header.Height=max                 one field
//	proposed-block:*.Height=max                      every field of that name
//	proposed-block:votes=prevotes,Header=empty       commits made of other honest votes, optionally with an empty structure
//
// A Member plays one of four validators, with only that validator's keys, and delivers the cases to real nodes
// (member.go, deliver.go and newcomer.go). TestHonestNodesSurviveExtremeValuesInPeerMessages checks the nodes after each delivery, and finally passes the chain
// to everything that reads blocks. The member proposes only in round 0, and a case changes no unrelated fields together.
//
//	go test -tags long ./test/sweep                       a seeded sample
//	go test -tags long ./test/sweep -v -cases 'Time='     the cases that match a regular expression
//	scripts/campaign --only 'field sweep'                     all cases
package sweep
