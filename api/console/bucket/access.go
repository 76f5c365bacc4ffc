package bucket

import (
	"eucad/api/console/ui"
)

// permission returns action for a button or a form, or "" if the bucket's policy may grant it to a user whose
// own policies do not. The API has the last word.
func (b *bucket) permission(action string) string {
	if b.r.May(action) {
		return action
	}
	if b.grants == nil {
		b.grants = b.readGrants()
	}
	if b.grants(action) {
		return ""
	}
	return action
}

func (b *bucket) action(label, url, action string) ui.Action {
	return b.r.Action(label, url, b.permission(action))
}

// readGrants returns whether the bucket's policy allows the user an action on any key under any condition.
// A policy that the user cannot read may allow anything.
func (b *bucket) readGrants() func(action string) bool {
	unknown := func(string) bool { return true }
	if !b.r.May("s3:GetBucketPolicy") {
		return unknown
	}
	text, err := b.policy()
	if err != nil {
		return unknown
	} else if text == "" {
		return func(string) bool { return false }
	}
	return b.r.Grants(text, "arn:aws:s3:::"+b.name)
}
