package imds

import (
	"bytes"
	"encoding/json"
	"time"

	"eucad/store/cloud"
)

// instanceProfile is the folder "iam". withToken says that the request uses version 2 of the protocol.
func instanceProfile(m cloud.Metadata, withToken bool) entry {
	if m.Profile == nil {
		return entry{}
	}
	info := struct {
		Code               string
		Message            string `json:",omitempty"`
		LastUpdated        string
		InstanceProfileArn string
		InstanceProfileId  string
	}{"Success", "", timestamp(m.Profile.Since), m.Profile.ProfileARN, m.Profile.ProfileID}
	var credentials entry
	switch {
	case m.Role == nil:
	case m.Role.Name == "":
		info.Message = "The instance profile does not contain a role."
	default:
		info.LastUpdated = timestamp(m.Role.Issued)
		credentials = roleCredentials(m.Role, withToken)
	}
	return folder("iam", jsonEntry("info", info), folder("security-credentials", credentials))
}

func roleCredentials(r *cloud.InstanceRole, withToken bool) entry {
	if !r.Trusted {
		return jsonEntry(r.Name, struct{ Code, Message, LastUpdated string }{"AssumeRoleUnauthorizedAccess",
			"EC2 cannot assume the role " + r.Name + ". Its trust policy must allow ec2.amazonaws.com.",
			timestamp(r.Issued)})
	}
	c := r.V1
	if withToken {
		c = r.V2
	}
	return jsonEntry(r.Name, struct{ Code, LastUpdated, Type, AccessKeyId, SecretAccessKey, Token, Expiration string }{
		"Success", timestamp(r.Issued), "AWS-HMAC", c.KeyID, c.Secret, c.Token, timestamp(c.Expires)})
}

func timestamp(t time.Time) string { return t.UTC().Format(time.RFC3339) }

func jsonEntry(name string, v any) entry {
	return entry{name: name, body: func() ([]byte, error) { return marshal(v) }}
}

// marshal has EC2's layout, with a space before each colon: scripts cut the values out with awk and sed.
func marshal(v any) ([]byte, error) {
	b, err := json.MarshalIndent(v, "", "  ")
	return bytes.ReplaceAll(b, []byte(`": `), []byte(`" : `)), err
}
