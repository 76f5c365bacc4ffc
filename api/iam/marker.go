package iam

import (
	"encoding/base64"
	"strings"
)

// parseOldMarker returns the key of the next item from a marker of release 0.10.0 or earlier.
func parseOldMarker(marker string) (string, bool) {
	text, err := base64.RawURLEncoding.DecodeString(marker)
	next, ok := strings.CutPrefix(string(text), "from:")
	return next, ok && err == nil
}
