package catalog

import (
	"regexp"
	"strings"

	"eucad/store/base/textfile"
)

var distribution = regexp.MustCompile(`^[a-z0-9]+`)

// GuessUser returns the SSH user of the built-in entry whose images' names begin with the same word, or "".
func GuessUser(imageName string) string {
	c, err := parse(textfile.File{Text: builtIn})
	if err != nil {
		return ""
	}
	for _, e := range c.Images {
		if strings.HasPrefix(strings.ToLower(imageName), distribution.FindString(strings.ToLower(e.ImageName))) {
			return e.User
		}
	}
	return ""
}
