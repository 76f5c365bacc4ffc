package ec2_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"eucad/api/authz"
	"eucad/api/iam/iamtest"
	"eucad/api/policy"
	"eucad/store/cloud"
)

// inEndpoint gives a client's requests the context that they have behind a VPC endpoint.
type inEndpoint struct {
	testing.TB
	policy *policy.Policy
}

func (e inEndpoint) Context() context.Context {
	return authz.WithEndpoint(e.TB.Context(), &authz.Endpoint{Source: authz.Source{Name: "vpce-1", Policy: e.policy}})
}

func TestOnlyRestrictiveEndpointPinsFleet(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newLaunchSite(t)
		s.template(s.Root, "CreateLaunchTemplate", "shared", "")
		later := "ValidFrom=" + time.Now().Add(time.Minute).UTC().Format(time.RFC3339)
		fleets := map[string]string{}
		for want, document := range map[string]string{
			"t2.small": cloud.AnyEndpointPolicy,
			"t2.nano": iamtest.Policy(`"Effect": "Allow", "Principal": "*", "Action": "*", "Resource": "*"`,
				`"Principal": "*", `+denyLaunch("instance/*", onlyNano)),
		} {
			p, err := policy.Parse(document)
			s.Must(err)
			root := iamtest.RootOf(inEndpoint{t, p}, s.Cloud, s.Root.Account)
			fleets[want] = "FleetId=" + s.fleet(root, "shared", later).OK().Field("fleetId")
			launchCall(root, "ModifyFleet", fleets[want], fleetTarget+"2").OK()
		}
		s.template(s.Root, "CreateLaunchTemplateVersion", "shared", "InstanceType=t2.small")
		time.Sleep(2 * time.Minute) // virtual
		for want, id := range fleets {
			launchCall(s.Root, "DescribeFleetInstances", id).OK(want)
		}
	})
}
