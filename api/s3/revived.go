package s3

import (
	"maps"

	"eucad/store"
	"eucad/store/object"
)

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
