package authz

import (
	"fmt"

	"eucad/store/cloud"
)

// Refuse returns the Fault for a permission that d denies. It is worded as on AWS, and so names the kind
// of policy but not the policy, which the caller may have no right to know. The Detail names it for the operator.
func (c *Caller) Refuse(p *Permission, d Decision) *cloud.Fault {
	f := &cloud.Fault{Code: c.DeniedCode(), Detail: "implicit deny"}
	reason := fmt.Sprintf("because no %s allows the %s action", d.Kind, p.Action)
	if d.Explicit {
		article := "a"
		if d.Kind == IdentityPolicy {
			article = "an"
		}
		reason = fmt.Sprintf("with an explicit deny in %s %s", article, d.Kind)
		f.Detail = fmt.Sprintf("statement %d", d.Statement+1)
		if d.Policy != "" {
			f.Detail += " of " + d.Policy
		}
	}
	if c.Revoked {
		reason = "because the operator has revoked the credentials that requested this work"
	}
	f.Msg = fmt.Sprintf("User: %s is not authorized to perform: %s on resource: %.2048s %s", c.Name(), p.Action,
		p.Resource, reason)
	if c.Service == "ec2" {
		f.Msg = "You are not authorized to perform this operation. " + f.Msg + "."
		if c.Encode != nil {
			f.Encoded = c.encodeDenial(p, d)
		}
	}
	return f
}

// DeniedCode returns the code of a denial in the caller's service.
func (c *Caller) DeniedCode() string {
	switch c.Service {
	case "ec2":
		return cloud.Unauthorized
	case "sns":
		return cloud.AccessDeniedSNS
	case "autoscaling", "cloudformation", "elasticloadbalancing", "iam", "monitoring", "rds", "route53", "s3", "sqs",
		"sts":
		return cloud.AccessDenied
	}
	return cloud.AccessDeniedJSON
}
