// Package kms serves the Key Management Service.
//
// https://docs.aws.amazon.com/kms/latest/APIReference/
package kms

import (
	"strings"

	"eucad/api/authz"
	"eucad/api/kms/wire"
	"eucad/api/service"
	"eucad/api/throttle"
)

type server struct {
	service.Deps
	*access
	pool throttle.KeyPool
}

// New returns KMS.
func New(d service.Deps) service.Service {
	s := &server{Deps: d, access: newAccess(d.Site.Region)}
	operations := service.Table[*server]{
		"CancelKeyDeletion":                   changeKey(cancelKeyDeletion),
		"CreateAlias":                         service.Write((*server).createAlias),
		"CreateGrant":                         service.Write((*server).createGrant),
		"CreateKey":                           service.Prepare((*server).prepareKey, (*server).createKey),
		"Decrypt":                             service.Read((*server).decrypt),
		"DeleteAlias":                         service.Write((*server).deleteAlias),
		"DeriveSharedSecret":                  readKey(deriveSharedSecret),
		"DescribeKey":                         service.Handle((*server).describeKey),
		"DisableKey":                          changeKey(disableKey),
		"DisableKeyRotation":                  changeKey(disableKeyRotation),
		"EnableKey":                           changeKey(enableKey),
		"EnableKeyRotation":                   changeKey(enableKeyRotation),
		"Encrypt":                             service.Read((*server).encrypt),
		"GenerateDataKey":                     service.Read((*server).generateDataKey),
		"GenerateDataKeyPair":                 service.Handle((*server).generateDataKeyPair),
		"GenerateDataKeyPairWithoutPlaintext": service.Handle((*server).generateDataKeyPairWithoutPlaintext),
		"GenerateDataKeyWithoutPlaintext":     service.Read((*server).generateDataKeyWithoutPlaintext),
		"GenerateMac":                         readKey(generateMac),
		"GenerateRandom":                      service.Handle((*server).generateRandom),
		"GetKeyPolicy":                        readKey(s.getKeyPolicy),
		"GetKeyRotationStatus":                readKey(getKeyRotationStatus),
		"GetPublicKey":                        readKey(getPublicKey),
		"ListAliases":                         service.Read((*server).listAliases),
		"ListGrants":                          readKey(s.listGrants),
		"ListKeyPolicies":                     readKey(listKeyPolicies),
		"ListKeyRotations":                    readKey(listKeyRotations),
		"ListKeys":                            service.Read((*server).listKeys),
		"ListResourceTags":                    readKey(listResourceTags),
		"ListRetirableGrants":                 service.Read((*server).listRetirableGrants),
		"PutKeyPolicy":                        changeKey(s.putKeyPolicy),
		"ReEncrypt":                           service.Read((*server).reEncrypt),
		"RetireGrant":                         service.Write((*server).retireGrant),
		"RevokeGrant":                         service.Write((*server).revokeGrant),
		"RotateKeyOnDemand":                   changeKey(rotateKeyOnDemand),
		"ScheduleKeyDeletion":                 changeKey(scheduleKeyDeletion),
		"Sign":                                readKey(sign),
		"TagResource":                         changeKey(tagResource),
		"UntagResource":                       changeKey(untagResource),
		"UpdateAlias":                         service.Write((*server).updateAlias),
		"UpdateKeyDescription":                changeKey(updateKeyDescription),
		"Verify":                              readKey(verify),
		"VerifyMac":                           readKey(verifyMac),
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
		Taggables: taggables(d),
		Actions:   service.Bind(s, operations), Options: options(),
		Codes:       service.Codes{Unsupported: "UnsupportedOperationException", PageToken: "InvalidMarkerException"},
		Controllers: []service.Controller{s.schedule()},
	}
}

// inTransaction declares an action that is authorized in the transaction that performs it. Otherwise an
// alias could be moved to another key between the decision and the action.
var inTransaction authz.Declaration = authz.Public

// options returns AWS's request rates, where they exceed the usual ones.
func options() map[string]service.Options {
	all := map[string]service.Options{}
	for rate, actions := range map[float64]string{
		10_000: "Decrypt Encrypt GenerateDataKey GenerateDataKeyWithoutPlaintext GenerateRandom ReEncrypt " +
			"GenerateMac VerifyMac",
		2000: "DescribeKey GetPublicKey ListResourceTags",
		1000: "DeriveSharedSecret GetKeyPolicy GetKeyRotationStatus Sign Verify",
		500:  "ListAliases ListKeys",
		100:  "GenerateDataKeyPair GenerateDataKeyPairWithoutPlaintext",
	} {
		for _, action := range strings.Fields(actions) {
			all[action] = service.Options{Rate: rate}
		}
	}
	return all
}
