package cloudtrail

import (
	"slices"
	"testing"

	"eucad/api/cloudtrail/wire"
	"eucad/store/cloud/audit"
)

func FuzzPageKey(f *testing.F) {
	in := &wire.LookupEventsInput{}
	f.Add(pageKey(audit.Cursor{Time: 1, ID: 2}, in))
	f.Add(string(queryHash(in)))
	f.Fuzz(func(t *testing.T, key string) {
		if c, err := parsePageKey(key, in); err == nil && key != "" && pageKey(c, in) != key {
			t.Errorf("%q is taken for %+v", key, c)
		}
	})
}

func TestResourcesOf(t *testing.T) {
	const (
		key      = "arn:aws:kms:r:1:key/k"
		role     = "arn:aws:iam::1:role/team/web"
		balancer = "arn:aws:elasticloadbalancing:r:1:loadbalancer/app/web/0123"
		instance = "arn:aws:ec2:r:1:instance/i-0123abcd"
		root     = "arn:aws:iam::1:root"
	)
	e := audit.Event{Name: "UpdateRole", Source: "iam.amazonaws.com",
		Resources: []audit.Resource{{ARN: key}, {ARN: role}, {ARN: balancer}, {ARN: instance}, {ARN: root}},
		Parameters: map[string]string{"groupId": "sg-0123abcd", "instanceId.1": "i-0123abcd", "name": "vol-of-mine",
			"roleName": "web", "userName": "ann", "": "no resource"}}
	want := []resource{{"AWS::IAM::Role", "web", role}, {"AWS::KMS::Key", key, "k"},
		{"AWS::ElasticLoadBalancingV2::LoadBalancer", balancer, "web"}, {"AWS::EC2::Instance", "i-0123abcd", instance},
		{"", root, root}, {"AWS::EC2::SecurityGroup", "sg-0123abcd", ""}, {"AWS::IAM::User", "ann", ""}}
	if got := resourcesOf(&e); !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
