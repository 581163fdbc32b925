package proof

import "fmt"

// Minimum sizes of list items, and the maximum nesting. A decoded item uses a
// few hundred bytes of memory, and a genuine item is not much smaller in the
// file. A file of empty items would need a hundred times its size in memory.
const (
	leastLink = 500 // bytes per link of a full proof; the links are in the outermost object
	leastItem = 32  // bytes per item of any other list
	maxNested = 16  // deeper than any genuine proof
)

// checkLists rejects JSON with list items below the minimum size, before it is
// decoded. outer is the minimum for lists in the outermost object. All other
// errors are left to the decoder.
func checkLists(data []byte, outer int) error {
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
			least, last := leastItem, len(began)-1
			if last == 1 {
				least = outer
			}
			if last < 0 || began[last] == 0 {
				continue
			}
			if size := i - began[last]; size < least {
				return fmt.Errorf("a list has an item of %d bytes, and in a proof none is so short", size)
			}
			began[last] = i + 1
		}
		if len(began) > maxNested {
			return fmt.Errorf("more than %d levels of lists and objects", maxNested)
		}
	}
	return nil
}
