package region

import (
	"context"
	"slices"
	"strconv"

	"eucad/api/ec2/action"
	"eucad/api/ec2/wire"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

var accountActions = action.Table[*Server]{
	"DescribeAccountAttributes": action.Read((*Server).describeAccountAttributes),
}

// describeAccountAttributes tells what the account may do.
func (s *Server) describeAccountAttributes(
	ctx context.Context, rx store.Rx, in *wire.DescribeAccountAttributesInput,
) (*wire.DescribeAccountAttributesOutput, error) {
	limits, err := action.Limits(ctx, rx)
	if err != nil {
		return nil, err
	}
	ranges, err := ec2.PublicRanges(ctx, rx, s.Cfg.PublicRange)
	if err != nil {
		return nil, err
	}
	pool := int64(0)
	for _, r := range ranges {
		pool += int64(r.Size())
	}
	pool = min(pool, limits.Of(cloud.QuotaAddresses))
	v, err := action.DefaultVpc(ctx, rx)
	vpc := v.ID
	switch {
	case cloud.FaultCode(err) == cloud.NoDefaultVpc:
		vpc = "none"
	case err != nil:
		return nil, err
	}
	values := []struct{ name, value string }{
		{"supported-platforms", "VPC"},
		{"default-vpc", vpc},
		{"max-instances", number(min(limits.Of(cloud.QuotaVCPUs), 1<<20))}, // if each has one CPU
		{"vpc-max-security-groups-per-interface", number(limits.Of(cloud.QuotaInterfaceGroups))},
		{"max-elastic-ips", number(pool)},
		{"vpc-max-elastic-ips", number(pool)},
	}
	for _, name := range in.AttributeNames {
		if !slices.ContainsFunc(values, func(v struct{ name, value string }) bool { return v.name == name }) {
			return nil, action.UnknownAttribute("attributeName", name)
		}
	}
	out := &wire.DescribeAccountAttributesOutput{}
	for _, v := range values {
		if len(in.AttributeNames) > 0 && !slices.Contains(in.AttributeNames, v.name) {
			continue
		}
		out.AccountAttributes = append(out.AccountAttributes, wire.AccountAttribute{AttributeName: &v.name,
			AttributeValues: []wire.AccountAttributeValue{{AttributeValue: &v.value}}})
	}
	return out, nil
}

func number(n int64) string { return strconv.FormatInt(n, 10) }
