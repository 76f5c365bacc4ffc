package elb

import (
	"cmp"
	"context"
	"time"

	"eucad/api/elb/wire"
	"eucad/api/query"
	"eucad/api/service"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/elb"
)

const desyncMitigation = "elb.http.desyncmitigationmode"

// checkAttributes tries a new destination of access logs. Kubernetes repeats all attributes at each update, so a
// bucket that has stopped accepting logs must not block other changes.
func (s *server) checkAttributes(
	ctx context.Context, in *wire.ModifyLoadBalancerAttributesInput,
) (*wire.ModifyLoadBalancerAttributesInput, error) {
	var lb *elb.LoadBalancer
	err := s.DB.Read(ctx, func(rx store.Rx) (err error) {
		lb, err = s.open(ctx, rx, *in.LoadBalancerName, nil)
		return err
	})
	if err != nil {
		return nil, err
	}
	before := lb.Classic.Logs
	if err := setAttributes(lb.Classic, in.LoadBalancerAttributes); err != nil {
		return nil, err
	}
	if target, enabled := lb.LogTarget(); enabled && lb.Classic.Logs != before {
		return in, s.checkLogs(ctx, target)
	}
	return in, nil
}

func (s *server) modifyAttributes(
	ctx context.Context, tx store.Tx, in *wire.ModifyLoadBalancerAttributesInput,
) (*wire.ModifyLoadBalancerAttributesOutput, error) {
	out := new(wire.ModifyLoadBalancerAttributesOutput)
	return out, s.change(ctx, tx, *in.LoadBalancerName, nil, func(lb *elb.LoadBalancer) error {
		err := setAttributes(lb.Classic, in.LoadBalancerAttributes)
		out.LoadBalancerName, out.LoadBalancerAttributes = &lb.Name, attributesOf(lb.Classic)
		return err
	})
}

func setAttributes(c *elb.Classic, in *wire.LoadBalancerAttributes) error {
	if a := in.CrossZoneLoadBalancing; a != nil {
		c.CrossZone = *a.Enabled
	}
	if a := in.ConnectionSettings; a != nil {
		c.IdleTimeout = fromSeconds(*a.IdleTimeout)
	}
	if a := in.ConnectionDraining; a != nil {
		c.Draining, c.DrainTimeout = *a.Enabled, cmp.Or(fromSeconds(query.Val(a.Timeout)), c.DrainTimeout)
	}
	if a := in.AccessLog; a != nil {
		c.Logs = elb.ClassicLogs{Enabled: *a.Enabled, Bucket: query.Val(a.S3BucketName), Prefix: query.Val(a.S3BucketPrefix)}
		switch minutes := cmp.Or(query.Val(a.EmitInterval), 60); {
		case minutes != 5 && minutes != 60:
			return cloud.Faultf(invalid, "The EmitInterval must be 5 or 60 minutes.")
		case c.Logs.Bucket != "":
			c.Logs.Interval = time.Duration(minutes) * time.Minute
		case c.Logs.Enabled:
			return cloud.Faultf(invalid, "Access logs need an S3BucketName.")
		}
	}
	for _, a := range in.AdditionalAttributes {
		switch {
		case *a.Key != desyncMitigation:
			return cloud.Faultf("LoadBalancerAttributeNotFound", "There is no attribute %s.", *a.Key)
		case *a.Value != "defensive" && *a.Value != "strictest":
			return cloud.Faultf(invalidConfiguration, "In this cloud, %s must be defensive or strictest.", *a.Key)
		}
		c.DesyncMitigation = *a.Value
	}
	return nil
}

func (s *server) describeAttributes(
	ctx context.Context, rx store.Rx, in *wire.DescribeLoadBalancerAttributesInput,
) (*wire.DescribeLoadBalancerAttributesOutput, error) {
	lb, err := find(ctx, rx, *in.LoadBalancerName)
	if err != nil {
		return nil, err
	}
	return &wire.DescribeLoadBalancerAttributesOutput{LoadBalancerAttributes: attributesOf(lb.Classic)}, nil
}

func attributesOf(c *elb.Classic) *wire.LoadBalancerAttributes {
	return &wire.LoadBalancerAttributes{
		CrossZoneLoadBalancing: &wire.CrossZoneLoadBalancing{Enabled: &c.CrossZone},
		ConnectionSettings:     &wire.ConnectionSettings{IdleTimeout: seconds(c.IdleTimeout)},
		ConnectionDraining:     &wire.ConnectionDraining{Enabled: &c.Draining, Timeout: seconds(c.DrainTimeout)},
		AdditionalAttributes:   []wire.AdditionalAttribute{{Key: new(desyncMitigation), Value: &c.DesyncMitigation}},
		AccessLog: &wire.AccessLog{Enabled: &c.Logs.Enabled, EmitInterval: service.Optional(int64(c.Logs.Interval.Minutes())),
			S3BucketName: service.Optional(c.Logs.Bucket), S3BucketPrefix: service.Optional(c.Logs.Prefix)},
	}
}
