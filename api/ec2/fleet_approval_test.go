package ec2_test

import (
	"context"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"eucad/api/authz"
	"eucad/api/policy"
	"eucad/api/service/servicetest"
	"eucad/roles/sim"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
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
			"t2.nano": servicetest.Policy(`"Effect": "Allow", "Principal": "*", "Action": "*", "Resource": "*"`,
				`"Principal": "*", `+denyLaunch("instance/*", onlyNano)),
		} {
			p, err := policy.Parse(document)
			s.Must(err)
			root := servicetest.RootOf(inEndpoint{t, p}, s.Cloud, s.Root.Account)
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

func TestPinnedFleetIgnoresNewTypes(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		file := filepath.Join(t.TempDir(), "types.json")
		offer := func(types string) {
			if err := os.WriteFile(file, []byte("["+types+"]"), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		const old = `{"Name": "zz1.old", "CPUs": 1, "MemoryMiB": 512}`
		offer(old)
		s := newLaunchSite(t, func(o *sim.Options) { o.Config.TypesFile = file })
		s.template(s.Root, "CreateLaunchTemplate", "plain", "")
		create := func(c *servicetest.Client) string {
			const needs = fleetOverride + "1.InstanceRequirements."
			return "FleetId=" + s.fleet(c, "plain", "ValidFrom="+time.Now().Add(time.Minute).UTC().Format(time.RFC3339),
				needs+"VCpuCount.Min=1", needs+"MemoryMiB.Min=1", needs+"AllowedInstanceType.1=zz1.*").OK().Field("fleetId")
		}
		users, roots := create(s.launcher("dev")), create(s.Root)
		s.Must(s.Stop())
		offer(old + `, {"Name": "zz1.new", "CPUs": 1, "MemoryMiB": 256}`)
		s.Must(s.Start(t.Context()))
		time.Sleep(2 * time.Minute) // virtual
		launchCall(s.Root, "DescribeFleetInstances", users).OK("zz1.old")
		launchCall(s.Root, "DescribeFleetInstances", roots).OK("zz1.new")
	})
}

func TestLaterLaunchesNeedTheAccountsDefaultKey(t *testing.T) {
	t.Parallel()
	s := newLaunchSite(t)
	launchCall(s.Root, "ModifyEbsDefaultKmsKeyId", "KmsKeyId="+s.Root.JSON("kms:CreateKey", "{}").OK().Field("Arn")).OK()
	launchCall(s.Root, "EnableEbsEncryptionByDefault").OK()
	s.template(s.Root, "CreateLaunchTemplate", "plain", "")
	roots := "FleetId=" + s.fleet(s.Root, "plain").OK().Field("fleetId")
	for code, user := range map[string]*servicetest.Client{
		"AuthFailure": s.launcher("no-key-access"),
		"":            s.launcher("trusted", `"Effect": "Allow", "Action": "kms:*", "Resource": "*"`),
	} {
		s.fleet(user, "plain", "Type=request").Fails(code)
		s.fleet(user, "plain", "Type=maintain").Fails(code)
		launchCall(user, "RequestSpotInstances", "LaunchSpecification.InstanceType=t2.nano",
			"LaunchSpecification.ImageId="+s.image).Fails(code)
	}
	launchCall(s.launcher("raiser"), "ModifyFleet", roots, fleetTarget+"2").Fails("AuthFailure")
}

func TestFleetIsNotRefusedForOneZonesVolumeLimit(t *testing.T) {
	t.Parallel()
	s := newLaunchSite(t)
	s.Must(s.Write(t.Context(), func(ctx context.Context, tx store.Tx) error {
		return ec2.PutVolumeLimit(ctx, tx, "test-1a", 20)
	}))
	s.template(s.Root, "CreateLaunchTemplate", "large",
		"BlockDeviceMapping.1.DeviceName=/dev/sdf BlockDeviceMapping.1.Ebs.VolumeSize=30")
	id := s.fleet(s.Root, "large").OK().Field("fleetId")
	launchCall(s.Root, "DescribeFleetHistory", "FleetId="+id, "StartTime=2000-01-01T00:00:00Z").OK("too large")
}
