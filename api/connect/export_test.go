package connect

import (
	"eucad/api/authz"
	"eucad/store/cloud"
)

// RootGrant returns a Grant of an account's root user.
func RootGrant(account, instance string) *Grant {
	return &Grant{instance: instance, call: cloud.Call{AccountID: account}, caller: &authz.Caller{}}
}
