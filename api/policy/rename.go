package policy

import (
	"cmp"
	"encoding/json"
	"fmt"
	"strings"

	"eucad/store/base/lazy"
)

// RenamePrincipals returns a document whose principals have the new names, which are given by old name.
// As on AWS, an account's ID becomes its root ARN. If nothing changes, it returns the document as it was written.
func RenamePrincipals(text string, names map[string]string) (string, error) {
	if len(names) == 0 && !quotedAccount.MatchString(text) {
		return text, nil
	}
	var document any
	d := json.NewDecoder(strings.NewReader(text))
	d.UseNumber()
	if err := d.Decode(&document); err != nil && len(names) == 0 {
		return text, nil // an early release has stored it as it was sent
	} else if err != nil {
		return "", fmt.Errorf("read a stored policy: %w", err)
	}
	changed := false
	document = rename(document, false, func(old string) string {
		name := cmp.Or(names[old], old)
		if name != "" && Account(name) == name {
			name = "arn:aws:iam::" + name + ":root"
		}
		changed = changed || name != old
		return name
	})
	if !changed {
		return text, nil
	}
	renamed, err := json.Marshal(document)
	return string(renamed), err
}

var quotedAccount = lazy.Regexp(`"[0-9]{12}"`)

func rename(node any, inPrincipal bool, to func(string) string) any {
	switch v := node.(type) {
	case map[string]any:
		for name, child := range v {
			v[name] = rename(child, inPrincipal || name == "Principal" || name == "NotPrincipal", to)
		}
	case []any:
		for i, child := range v {
			v[i] = rename(child, inPrincipal, to)
		}
	case string:
		if inPrincipal {
			return to(v)
		}
	}
	return node
}
