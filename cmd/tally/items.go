package main

import "strings"

// mapItems returns the result of f for each item. The slice is never nil.
func mapItems[T, V any](items []T, f func(T) V) []V {
	results := make([]V, len(items))
	for i, item := range items {
		results[i] = f(item)
	}
	return results
}

// joinItems formats each item, and joins the results with separator.
func joinItems[T any](items []T, separator string, format func(T) string) string {
	return strings.Join(mapItems(items, format), separator)
}
