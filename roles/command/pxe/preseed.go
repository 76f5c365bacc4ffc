package pxe

import (
	"log/slog"
	"slices"
	"strings"

	"eucad/store/base/textfile"
)

var debconfTypes = []string{"string", "boolean", "select", "multiselect", "password", "note", "text", "error", "title",
	"seen"}

// ReadPreseed returns the text of a preseed file, or "" for no path. It warns of lines that are not answers,
// and refuses a file that has only such lines, because any machine on the network can download it.
func ReadPreseed(path string) (string, error) {
	if path == "" {
		return "", nil
	}
	f, err := textfile.Read(path)
	if err != nil {
		return "", err
	}
	var invalid []error
	answers, statement := 0, ""
	for _, line := range f.Lines() {
		text, continued := strings.CutSuffix(line.Text, `\`)
		if statement += " " + text; continued {
			continue
		}
		if words := strings.Fields(statement); len(words) >= 3 && slices.Contains(debconfTypes, words[2]) {
			answers++
		} else {
			invalid = append(invalid, line.Errorf("expected OWNER QUESTION TYPE VALUE, such as: d-i time/zone string UTC"))
		}
		statement = ""
	}
	if answers == 0 && len(invalid) > 0 {
		return "", invalid[0]
	}
	for _, err := range invalid {
		slog.Warn("the installer will not understand a line of --preseed", "err", err)
	}
	return f.Text, nil
}
