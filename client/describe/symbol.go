package describe

import "strings"

// WithSymbol joins a formatted number and its asset's symbol. Every display of an amount with a symbol uses it.
func WithSymbol(number, symbol string) string { return number + " " + Unit(symbol) }

// Unit returns a symbol as it is written after a number. An issuer chooses its symbols, so one that could be read as
// part of the number is put in brackets: five units of 000USD are "5 [000USD]".
func Unit(symbol string) string {
	const digits, groupLength = "0123456789", 3
	startsWithDigit := strings.IndexAny(symbol, digits) == 0
	// The letters O and I resemble digits, but IOU and OIL do not resemble a group of thousands.
	startsLikeGroup := len(symbol)-len(strings.TrimLeft(symbol, digits+"OI")) >= groupLength
	if startsWithDigit || startsLikeGroup {
		return "[" + symbol + "]"
	}
	return symbol
}
