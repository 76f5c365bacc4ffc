package action

import (
	"eucad/api/query"
	"eucad/store/cloud"
)

// MaxUserData is in bytes, before base64 (EC2 docs: "Run commands at launch").
const MaxUserData = 16 << 10

// UserData decodes user data, which must be base64.
func UserData(s *string) ([]byte, error) {
	if query.Val(s) == "" {
		return nil, nil
	}
	b, err := query.DecodeBase64(*s)
	if err != nil {
		return nil, cloud.Faultf("InvalidParameterValue", "Invalid BASE64 encoding of user data.")
	}
	if len(b) > MaxUserData {
		return nil, cloud.Faultf("InvalidParameterValue", "User data is limited to %d bytes; the request has %d.",
			MaxUserData, len(b))
	}
	return b, nil
}
