package place

import "strings"

// maxText limits a policy's own words, which go into histories, logs and API responses.
const maxText = 300

func clip(s string) string {
	if len(s) <= maxText {
		return s
	}
	return strings.ToValidUTF8(s[:maxText], "") + "..."
}

// failure returns what an explanation says of a policy that failed.
func failure(p Policy, err error) string { return p.Name() + ": " + clip(err.Error()) }

// reject returns err, the reason why a proposal of p is invalid. A Script reports it like its other failures.
func reject(p Policy, function string, err error) error {
	if s, ok := p.(interface{ noteFailure(string, error) }); ok && err != nil {
		s.noteFailure(function, err)
	}
	return err
}
