package s3

import (
	"encoding/json"
	"maps"
	"reflect"
	"slices"

	"eucad/store"
	"eucad/store/object"
)

// Widened says how access to a bucket may have widened, or returns "". It compares statements, not their effects,
// so it also reports some changes that are harmless.
func Widened(then, now object.Access) string {
	was, is := blockOf(then), blockOf(now)
	oldGrants := acl(then.Settings["acl"]).grants(then.Owner, then.Owner)
	isNew := func(g grant) bool { return g.Grantee != now.Owner && !slices.Contains(oldGrants, g) }
	switch {
	case hasOtherStatement(now.Bucket, then.Bucket, "Allow"):
		return "its policy has a new or changed Allow statement"
	case hasOtherStatement(then.Bucket, now.Bucket, "Deny"):
		return "a Deny statement of its policy was removed or changed"
	case hasOtherBinding(now.Bucket, then.Bucket):
		return "its policy names a user or role that was recreated"
	case aclsEnabled(now.Bucket) && !aclsEnabled(then.Bucket):
		return "ACLs were enabled"
	case aclsEnabled(now.Bucket) && slices.ContainsFunc(acl(now.Settings["acl"]).grants(now.Owner, now.Owner), isNew):
		return "its ACL has a new grant"
	case was.IgnorePublicAcls && !is.IgnorePublicAcls && aclsEnabled(now.Bucket),
		was.RestrictPublicBuckets && !is.RestrictPublicBuckets && now.Settings["policy"] != "":
		return "its public access block was weakened"
	}
	return ""
}

func blockOf(a object.Access) publicAccess {
	return parseSetting[publicAccess](a.Settings[publicAccessSetting]).withAccount(a.Account[publicAccessSetting])
}

// hasOtherStatement reports whether the policy of a has a statement with this effect that the policy of b lacks.
func hasOtherStatement(a, b *object.Bucket, effect string) bool {
	others := statementsOf(b)
	return slices.ContainsFunc(statementsOf(a), func(s map[string]any) bool {
		return s["Effect"] == effect &&
			!slices.ContainsFunc(others, func(o map[string]any) bool { return reflect.DeepEqual(s, o) })
	})
}

func statementsOf(b *object.Bucket) (all []map[string]any) {
	var document struct{ Statement json.RawMessage }
	_ = json.Unmarshal([]byte(b.Settings["policy"]), &document) // it is valid or absent
	if json.Unmarshal(document.Statement, &all) != nil {
		_ = json.Unmarshal([]byte("["+string(document.Statement)+"]"), &all)
	}
	return all
}

func hasOtherBinding(a, b *object.Bucket) bool {
	others := loadBindings(b.Settings[policyBindings])
	for arn, id := range loadBindings(a.Settings[policyBindings]) {
		if other, ok := others[arn]; ok && other != id {
			return true
		}
	}
	return false
}

// Revived returns the settings for a deleted bucket that a restore brings back. Its grants, notifications and
// lifecycle rules may have been withdrawn before, so it has none.
func Revived(saved *object.Bucket) map[string]string {
	b := &object.Bucket{Owner: saved.Owner, Settings: map[string]string{}}
	maps.Copy(b.Settings, saved.Settings)
	migratePolicy(b, false)
	denials := store.DenyStatements(b.Settings["policy"])
	for _, name := range []string{"acl", "policy", lifecycleSetting, notificationSetting} {
		delete(b.Settings, name)
	}
	if denials != "" {
		b.Settings["policy"] = denials
	}
	b.Settings[publicAccessSetting] = publicAccess{true, true, true, true}.text()
	_ = setOwnership(b, ownerEnforced) // it disables the objects' ACLs, and fails only if the bucket has one
	return b.Settings
}
