package s3

import (
	"strconv"
	"strings"

	"eucad/api/policy"
)

// askLegacy evaluates a bucket policy that release 0.7 stored. It cannot be handed to authz, because
// some condition keys keep their old values for it, and for none of the other policies.
func (k *accessCheck) askLegacy(p *policy.Policy) policy.Result {
	id := k.c.identity()
	return p.Explain(&policy.Request{Account: id.Account, Service: id.ServicePrincipal, Identity: id.Names,
		Action: k.action, Resource: k.resource(), Context: k.legacyValues})
}

func (k *accessCheck) legacyValues(key string) (values []string, known bool) {
	caller, absent := k.c.caller(), ""
	switch strings.ToLower(key) {
	case "aws:sourceip":
		return present(k.c.from().String()), true
	case "aws:securetransport":
		return present(strconv.FormatBool(k.c.TLS != nil || k.c.internal != nil)), true
	case "aws:resourceaccount":
		return present(k.bucket.Owner), true
	case "aws:viaawsservice":
		absent = "false"
	case "aws:principalaccount", "aws:userid":
		if caller.Account == "" {
			return nil, true
		}
	}
	if f := conditionKey(key); f != nil {
		return f(keyContext{k, true}), true
	}
	if !isCallerKey(key) {
		return nil, false
	}
	if values, ok := caller.Request.Find(key); ok {
		return values, true
	}
	if values, ok := caller.Keys.Find(key); ok {
		return values, true
	}
	return present(absent), true
}
