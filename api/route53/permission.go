package route53

import (
	"context"
	"strings"

	"eucad/api/authz"
	"eucad/api/protocol"
	"eucad/api/route53/wire"
	"eucad/api/service"
	"eucad/net/dns/record"
	"eucad/store/module/route53"
)

// permissions decides from the input alone, because Route 53 has no condition keys for tags.
func permissions() authz.Declarations {
	all := authz.Declarations{}
	for name := range actions {
		all[name] = func(ctx context.Context, in any) error {
			var needed []authz.Permission
			for _, arn := range resources(in) {
				needed = append(needed, authz.Permission{Action: "route53:" + name, Resource: arn, Keys: conditionKeys(in)})
			}
			if vpcOf(in) != nil {
				needed = append(needed, authz.Permission{Action: "ec2:DescribeVpcs", Resource: "*"})
			}
			return authz.Check(ctx, needed...)
		}
	}
	return all
}

// resources returns the ARNs that an action is authorized on.
func resources(in any) []string {
	switch in := in.(type) {
	case *wire.GetChangeInput:
		return arns("change", *in.Id)
	case *wire.ChangeTagsForResourceInput:
		return arns(*in.ResourceType, *in.ResourceId)
	case *wire.ListTagsForResourceInput:
		return arns(*in.ResourceType, *in.ResourceId)
	case *wire.ListTagsForResourcesInput:
		return arns(*in.ResourceType, in.ResourceIds...)
	}
	found := []string{"*"}
	protocol.Strings(in, func(name, value string) {
		switch name { // as in the action's path
		case "Id":
			found = arns(hostedZone, value)
		case "HealthCheckId":
			found = arns(healthCheck, value)
		}
	})
	return found
}

func arns(resourceType string, ids ...string) []string {
	return service.Convert(ids, func(id *string) string { return route53.ARN(resourceType, zoneID(id)) })
}

func vpcOf(in any) *wire.VPC {
	switch in := in.(type) {
	case *wire.CreateHostedZoneInput:
		return in.VPC
	case *wire.AssociateVPCWithHostedZoneInput:
		return in.VPC
	case *wire.DisassociateVPCFromHostedZoneInput:
		return in.VPC
	case *wire.ListHostedZonesByVPCInput:
		return &wire.VPC{VPCId: in.VPCId, VPCRegion: in.VPCRegion}
	}
	return nil
}

func conditionKeys(in any) (keys authz.Keys) {
	if vpc := vpcOf(in); vpc != nil {
		keys.Add("route53:VPCs", "VPCId="+*vpc.VPCId+",VPCRegion="+*vpc.VPCRegion)
	}
	if in, ok := in.(*wire.ChangeResourceRecordSetsInput); ok {
		changes := in.ChangeBatch.Changes[:min(len(in.ChangeBatch.Changes), maxBatchValues)] // more are refused
		add := func(key string, value func(*wire.Change) string) {
			keys.Add("route53:ChangeResourceRecordSets"+key, service.Convert(changes, value)...)
		}
		add("Actions", func(c *wire.Change) string { return *c.Action })
		add("RecordTypes", func(c *wire.Change) string { return *c.ResourceRecordSet.Type })
		add("NormalizedRecordNames", func(c *wire.Change) string {
			name, _ := record.Normalize(*c.ResourceRecordSet.Name) // an invalid one is refused
			return strings.TrimSuffix(record.Format(name), ".")
		})
	}
	return keys
}
