// Package kms serves the Key Management Service for symmetric encryption keys.
//
// https://docs.aws.amazon.com/kms/latest/APIReference/
package kms

import (
	"context"
	"time"

	"eucad/api/authz"
	"eucad/api/kms/wire"
	"eucad/api/query"
	"eucad/api/service"
	"eucad/store/kms"
)

type server struct {
	service.Deps
	*access
}

// New returns KMS.
func New(d service.Deps) service.Service {
	s := &server{d, newAccess(d.Site.Region)}
	operations := service.Table[*server]{
		"CancelKeyDeletion":               changeKey(s, cancelKeyDeletion),
		"CreateAlias":                     service.Write((*server).createAlias),
		"CreateGrant":                     service.Write((*server).createGrant),
		"CreateKey":                       service.Write((*server).createKey),
		"Decrypt":                         service.Read((*server).decrypt),
		"DeleteAlias":                     service.Write((*server).deleteAlias),
		"DescribeKey":                     service.Handle((*server).describeKey),
		"DisableKey":                      changeKey(s, setState(kms.Disabled)),
		"DisableKeyRotation":              changeKey(s, disableKeyRotation),
		"EnableKey":                       changeKey(s, setState(kms.Enabled)),
		"EnableKeyRotation":               changeKey(s, enableKeyRotation),
		"Encrypt":                         service.Read((*server).encrypt),
		"GenerateDataKey":                 service.Read((*server).generateDataKey),
		"GenerateDataKeyWithoutPlaintext": service.Read((*server).generateDataKeyWithoutPlaintext),
		"GenerateRandom":                  service.Handle((*server).generateRandom),
		"GetKeyPolicy":                    readKey(s, s.getKeyPolicy),
		"GetKeyRotationStatus":            readKey(s, getKeyRotationStatus),
		"ListAliases":                     service.Read((*server).listAliases),
		"ListGrants":                      readKey(s, s.listGrants),
		"ListKeyPolicies":                 readKey(s, listKeyPolicies),
		"ListKeyRotations":                readKey(s, listKeyRotations),
		"ListKeys":                        service.Read((*server).listKeys),
		"ListResourceTags":                readKey(s, listResourceTags),
		"ListRetirableGrants":             service.Read((*server).listRetirableGrants),
		"PutKeyPolicy":                    changeKey(s, s.putKeyPolicy),
		"ReEncrypt":                       service.Read((*server).reEncrypt),
		"RetireGrant":                     service.Write((*server).retireGrant),
		"RevokeGrant":                     service.Write((*server).revokeGrant),
		"RotateKeyOnDemand":               changeKey(s, rotateKeyOnDemand),
		"ScheduleKeyDeletion":             changeKey(s, scheduleKeyDeletion),
		"TagResource":                     changeKey(s, tagResource),
		"UntagResource":                   changeKey(s, untagResource),
		"UpdateAlias":                     service.Write((*server).updateAlias),
		"UpdateKeyDescription":            changeKey(s, updateKeyDescription),
	}
	permissions := authz.Declarations{}
	for name := range operations {
		permissions[name] = inTransaction
	}
	for _, name := range []string{"GenerateRandom", "ListAliases", "ListKeys", "ListRetirableGrants"} {
		permissions[name] = authz.OnAny("kms:" + name)
	}
	return service.Service{
		Title: "Key Management Service", Model: wire.Model, Permissions: permissions, ResourcePolicies: true,
		Actions: service.Bind(s, operations),
		Loops:   []service.Loop{{Name: "KMS keys", Every: time.Minute, Do: s.advance}},
	}
}

// inTransaction declares an action that is authorized in the transaction that performs it. Otherwise an
// alias could be moved to another key between the decision and the action.
var inTransaction authz.Declaration = authz.Public

// empty is the answer of an operation that returns nothing.
type empty struct{}

func caller(ctx context.Context) string { return query.FromContext(ctx).Account }

// epoch returns a time as the JSON protocol has it, or 0 for the zero time.
func epoch(t time.Time) float64 {
	if t.IsZero() {
		return 0
	}
	return float64(t.UnixMilli()) / 1000
}
