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

// tryMapItems is like mapItems, but stops at the first error. It returns nil if there are no items.
func tryMapItems[T, V any](items []T, f func(T) (V, error)) (results []V, err error) {
	for _, item := range items {
		result, err := f(item)
		if err != nil {
			return nil, err
		}
		results = append(results, result)
	}
	return results, nil
}

// joinItems formats each item, and joins the results with separator.
func joinItems[T any](items []T, separator string, format func(T) string) string {
	return strings.Join(mapItems(items, format), separator)
}
