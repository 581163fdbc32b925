// Package leak tests that an API key that is bound to accounts reveals nothing about other customers.
//
// The test runs a node with its embedded explorer. On the node's chain, every value that the customer must not
// learn is a marker: a value so distinctive that it cannot appear by chance. The test reads the servers' tables
// of methods, subscriptions, routes and pages, calls every entry with the customer's key, and searches the
// answers for markers. It also compares answers that must not differ, such as those about a stranger's
// transaction and about a missing transaction.
//
// A new method or route is covered automatically. If the test cannot derive a value for one of its parameters,
// the test fails and names the function to extend.
//
// The test needs the long build tag. scripts/check-leaks disables each filter in turn, and requires the test to fail.
package leak
