package cloud

import (
	"strconv"
	"strings"
)

// A Generation numbers the successive keys of a node that joins with a reusable token. Its certificates state it.
// In the list of denied hosts it revokes all earlier ones, so that list does not grow with each boot.
type Generation struct {
	Identity string
	Number   uint64
}

const generationSeparator = " before generation "

// String returns g as an entry of the list of denied hosts. Older releases match it with no host.
func (g Generation) String() string {
	return g.Identity + generationSeparator + strconv.FormatUint(g.Number, 10)
}

// ParseGeneration reverses String. It returns false for the list's other entries.
func ParseGeneration(entry string) (Generation, bool) {
	identity, text, _ := strings.Cut(entry, generationSeparator)
	number, err := strconv.ParseUint(text, 10, 64)
	return Generation{identity, number}, err == nil
}
