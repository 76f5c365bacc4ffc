package template

import (
	"strings"

	"eucad/store/cloud"
)

// CheckNew refuses what AWS accepts, but no author means: a repeated key, which drops the earlier one and so deletes
// resources, and a dynamic reference inside Fn::Base64, which becomes literal text. Stored templates may have either.
func (d *Document) CheckNew() error { return findMistake(d.root, false) }

func findMistake(n *Node, encoded bool) error {
	if encoded && strings.Contains(n.text(), dynamicPrefix) {
		return encodedReference(n)
	}
	for key, value := range n.members() {
		if value.hides > 0 {
			return formatError(value.line, "the key %s is already in line %d. Merge the two, or remove one.",
				cloud.Clip(key), value.hides)
		}
	}
	for _, item := range n.items {
		if err := findMistake(item, encoded || n.fn == fnBase64); err != nil {
			return err
		}
	}
	return nil
}

func encodedReference(at *Node) error {
	return templateError(at.line, "a dynamic reference inside Fn::Base64 is never resolved. Read the value on the "+
		"instance instead, with its role")
}
