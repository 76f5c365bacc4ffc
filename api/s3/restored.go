package s3

import (
	"fmt"

	"eucad/store/object"
)

// rootOnly is a bucket policy. An explicit Deny is needed, because the statements that kept the account's users out
// of the original bucket do not apply to another name.
const rootOnly = `{"Version":"2012-10-17","Statement":[{"Sid":"RestoredForTheRootUser","Effect":"Deny",` +
	`"Principal":"*","Action":"s3:*","Resource":["%[1]s","%[1]s/*"],` +
	`"Condition":{"ArnNotEquals":{"aws:PrincipalArn":"arn:aws:iam::%[2]s:root"}}}]}`

// RestoredSettings returns the settings for a copy of a backup's bucket under a new name. The backup's permissions
// may have been revoked, and its lifecycle rules may be due, so the copy has neither.
func (s *Server) RestoredSettings(from *object.Bucket, name string) (map[string]string, error) {
	if err := checkBucketName(name, "", from.Owner, s.Region); err != nil {
		return nil, err
	}
	b := &object.Bucket{Owner: from.Owner, Settings: map[string]string{
		"policy": fmt.Sprintf(rootOnly, arnPrefix+name, from.Owner), currentPolicy: "true",
		publicAccessSetting: publicAccess{true, true, true, true}.text(),
	}}
	for _, kept := range []string{encryptionSetting, alwaysEncrypted, object.LockSetting, "tagging"} {
		if text := from.Settings[kept]; text != "" {
			b.Settings[kept] = text
		}
	}
	return b.Settings, setOwnership(b, ownerEnforced)
}
