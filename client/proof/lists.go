package proof

import "fmt"

// These limits bound the memory needed to decode a proof. A decoded list item uses a few hundred bytes, so a
// file of empty items would need a hundred times its size in memory. A genuine item is nearly as large in the
// file as in memory.
const (
	minLinkBytes = 500 // bytes per link of a full proof; the links are in the outermost object
	minItemBytes = 32  // bytes per item of any other list
	maxNested    = 16  // deeper than any genuine proof
)

// checkLists scans undecoded JSON of at most MaxBytes, and rejects list items below a minimum size. For lists directly
// in the top-level object, that minimum is outer bytes. All other errors are left to the decoder.
func checkLists(data []byte, outer int) error {
	if len(data) > MaxBytes {
		return fmt.Errorf("%d bytes exceeds the limit of %d", len(data), MaxBytes)
	}
	var began []int // offset of the current item in each open list; 0 for an object
	for i := 0; i < len(data); i++ {
		switch data[i] {
		case '"':
			for i++; i < len(data) && data[i] != '"'; i++ {
				if data[i] == '\\' {
					i++
				}
			}
		case '{':
			began = append(began, 0)
		case '[':
			began = append(began, i+1)
		case '}', ']':
			began = began[:max(len(began)-1, 0)]
		case ',':
			least, last := minItemBytes, len(began)-1
			if last == 1 {
				least = outer
			}
			if last < 0 || began[last] == 0 {
				continue
			}
			if size := i - began[last]; size < least {
				return fmt.Errorf("a list item of %d bytes is too short for a valid proof", size)
			}
			began[last] = i + 1
		}
		if len(began) > maxNested {
			return fmt.Errorf("more than %d levels of lists and objects", maxNested)
		}
	}
	return nil
}
