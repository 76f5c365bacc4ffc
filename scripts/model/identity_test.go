package model

import (
	"encoding/xml"
	"net/url"
	"strings"
)

// identities are a user and a role session of an account. Both may read objects, and nothing else.
type identities struct {
	user, session *account
	token         string
}

func (a *account) addIdentities() identities {
	a.c.t.Helper()
	var out struct {
		UserKey struct{ AccessKeyId, SecretAccessKey string }               `xml:"CreateAccessKeyResult>AccessKey"`
		Session struct{ AccessKeyId, SecretAccessKey, SessionToken string } `xml:"AssumeRoleResult>Credentials"`
	}
	document := func(statement string) string {
		return url.QueryEscape(`{"Statement": {"Effect": "Allow", ` + statement + `}}`)
	}
	arn := "arn:aws:iam::" + a.Account
	for _, form := range []string{
		"CreatePolicy&PolicyName=read&PolicyDocument=" + document(`"Action": "s3:GetObject", "Resource": "*"`),
		"CreateUser&UserName=ann",
		"AttachUserPolicy&UserName=ann&PolicyArn=" + arn + ":policy/read",
		"CreateAccessKey&UserName=ann",
		"CreateRole&RoleName=reader&AssumeRolePolicyDocument=" +
			document(`"Action": "sts:AssumeRole", "Principal": {"AWS": "`+a.Account+`"}`),
		"AttachRolePolicy&RoleName=reader&PolicyArn=" + arn + ":policy/read",
	} {
		a.c.must(xml.Unmarshal(a.call("iam", "POST", "/", []byte("Version=2010-05-08&Action="+form)), &out))
	}
	a.c.must(xml.Unmarshal(a.call("sts", "POST", "/",
		[]byte("Version=2011-06-15&Action=AssumeRole&RoleSessionName=test&RoleArn="+arn+":role/reader")), &out))
	user, session := *a, *a
	user.AccessKeyID, user.SecretAccessKey = out.UserKey.AccessKeyId, out.UserKey.SecretAccessKey
	session.AccessKeyID, session.SecretAccessKey = out.Session.AccessKeyId, out.Session.SecretAccessKey
	return identities{&user, &session, out.Session.SessionToken}
}

// wantReadOnly checks that both can read an object, and that neither can delete it.
func (i identities) wantReadOnly(path string, data []byte) {
	for a, headers := range map[*account][]string{i.user: nil, i.session: {"X-Amz-Security-Token=" + i.token}} {
		if a == nil { // a release's fixture has no session, which would expire
			continue
		}
		a.c.t.Helper()
		a.c.must(compareBytes(a.call("s3", "GET", path, nil, headers...), data))
		if _, err := a.rest("s3", "DELETE", path, nil, headers...); err == nil ||
			!strings.Contains(err.Error(), "AccessDenied") {
			a.c.t.Errorf("deleting %s with %s: %v, want AccessDenied", path, a.AccessKeyID, err)
		}
	}
}
