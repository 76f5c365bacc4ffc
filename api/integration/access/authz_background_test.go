package access

import (
	"context"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"eucad/api/service/servicetest"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

// wantRunning lets the cloud settle, and returns the instances that run. It reads the store, because a suspended
// account cannot ask.
func (s *authzSite) wantRunning(want int) (all []cloud.Instance) {
	s.t.Helper()
	s.settle()
	s.Must(s.Read(s.t.Context(), func(ctx context.Context, rx store.Rx) (err error) {
		all, err = ec2.Instances.All(ctx, rx)
		return err
	}))
	if all = slices.DeleteFunc(all, func(i cloud.Instance) bool { return !i.Holds() }); len(all) != want {
		s.t.Fatalf("%d instances run, want %d", len(all), want)
	}
	return all
}

func (s *authzSite) terminate(all []cloud.Instance) {
	for _, i := range all {
		s.Root.Query("ec2:TerminateInstances", "InstanceId.1", i.ID).OK()
	}
}

// limitToSmallTypes sets the account policy that the manual shows.
func (s *authzSite) limitToSmallTypes() {
	page, err := os.ReadFile("../../../docs/operate/accounts.md")
	s.Must(err)
	s.admin("PUT", "/accounts/first/policy", string(regexp.MustCompile(`(?s)<<'EOF'(.*?)EOF`).FindSubmatch(page)[1]))
}

func TestSuspensionStopsLaunches(t *testing.T) {
	inSite(t, func(s *authzSite) {
		createFleet(s.Root)
		s.wantRunning(1)
		s.requestSpot(s.Root, "t2.nano", "ValidFrom", "2000-01-01T00:02:00Z")
		s.admin("POST", "/accounts/first/suspend?stop=true", "")
		s.wantRunning(0)
		s.admin("POST", "/accounts/first/resume", "")
		s.wantRunning(2)
	})
}

func TestSuspensionStopsRestartAfterImage(t *testing.T) {
	inSite(t, func(s *authzSite) {
		id := s.launch()
		s.wantRunning(1)
		s.Must(s.Host("n1").Kill()) // keeps the instance from stopping before the suspension
		s.Root.Query("ec2:CreateImage", "InstanceId", id, "Name", "copy").OK()
		s.admin("POST", "/accounts/first/suspend?stop=true", "")
		s.Host("n1").Boot()
		s.wantRunning(0)
		s.admin("POST", "/accounts/first/resume", "")
		s.Root.Query("ec2:StartInstances", "InstanceId.1", id).OK()
		s.wantRunning(1)
	})
}

func TestSuspensionPausesImports(t *testing.T) {
	inSite(t, func(s *authzSite) {
		s.Root.REST("s3", "PUT", "/disks", "").OK()
		s.Root.REST("s3", "PUT", "/disks/raw", strings.Repeat("x", 4096)).OK()
		id := s.Root.Query("ec2:ImportSnapshot", "DiskContainer.Format", "RAW", "DiskContainer.Url", "s3://disks/raw").
			OK().Field("importTaskId")
		s.settle()
		s.admin("POST", "/accounts/first/suspend", "")
		s.Must(s.Write(s.t.Context(), func(ctx context.Context, tx store.Tx) error { // as if it had not had its turn
			task, err := ec2.Transfers.Get(ctx, tx, s.Root.Account, id)
			if err != nil {
				return err
			}
			task.State, task.SnapshotID = cloud.TransferActive, ""
			return ec2.Transfers.Put(ctx, tx, task)
		}))
		s.settle()
		s.Must(s.Read(s.t.Context(), func(ctx context.Context, rx store.Rx) error {
			active, err := ec2.TransfersActive(ctx, rx)
			if len(active) != 1 {
				s.t.Error("the import has ended during the suspension")
			}
			return err
		}))
		s.admin("POST", "/accounts/first/resume", "")
		s.settle()
		s.Root.Query("ec2:DescribeImportSnapshotTasks").OK("completed")
	})
}

func TestAccountPolicyLimitsLaterLaunches(t *testing.T) {
	inSite(t, func(s *authzSite) {
		fleet := createFleet(s.Root)
		s.requestSpot(s.Root, "m5.large")
		first := s.wantRunning(2)
		s.limitToSmallTypes()
		s.template("CreateLaunchTemplateVersion", "m5.large")
		s.terminate(first)
		s.wantRunning(0)
		s.Root.Query("ec2:DescribeFleetHistory", "FleetId", fleet, "StartTime", "2000-01-01T00:00:00Z").
			OK("service control policy")
		s.Root.Query("ec2:DescribeSpotInstanceRequests").OK("<state>open", "service control policy")
		s.template("CreateLaunchTemplateVersion", "t2.micro")
		s.wantRunning(1)
		s.admin("DELETE", "/accounts/first/policy", "")
		s.wantRunning(2)
	})
}

func TestAccountPolicySeesWhoAskedForLaterLaunches(t *testing.T) {
	inSite(t, func(s *authzSite) {
		for _, name := range []string{"ann", "bob"} {
			user := s.Root.AddUser(name, servicetest.Policy(authzAllowAll))
			createFleet(user)
			s.requestSpot(user, "t2.nano")
		}
		first := s.wantRunning(4)
		const deny = `"Effect": "Deny", "Action": "ec2:RunInstances", "Resource": "*", "Condition": `
		s.admin("PUT", "/accounts/first/policy", servicetest.Policy(authzAllowAll,
			deny+`{"ArnNotLike": {"aws:PrincipalArn": "arn:aws:iam::*:user/ann"}}`,
			deny+`{"NotIpAddress": {"aws:SourceIp": "192.0.2.0/24"}}`,
			deny+`{"DateLessThan": {"aws:CurrentTime": "2000-01-01T00:01:00Z"}}`))
		s.terminate(first)
		s.wantRunning(2)
	})
}

func TestAccountPolicyCoversChangeOfType(t *testing.T) {
	inSite(t, func(s *authzSite) {
		id := s.launch()
		s.settle()
		s.Root.Query("ec2:StopInstances", "InstanceId.1", id).OK()
		s.settle()
		modify := func(name, value string) *servicetest.Response {
			return s.Root.Query("ec2:ModifyInstanceAttribute", "InstanceId", id, name+".Value", value)
		}
		modify("InstanceType", "m5.large").OK()
		s.limitToSmallTypes()
		s.Root.Query("ec2:StartInstances", "InstanceId.1", id).Fails(cloud.Unauthorized)
		modify("InstanceType", "t2.micro").OK()
		modify("InstanceType", "m5.large").Fails(cloud.Unauthorized)
		modify("DisableApiStop", "false").OK()
		s.Root.Query("ec2:StartInstances", "InstanceId.1", id).OK()
	})
}

func TestDisabledKeyStopsLaterLaunches(t *testing.T) {
	inSite(t, func(s *authzSite) {
		key := createKey(s.Root)
		s.Root.Query("ec2:ModifyEbsDefaultKmsKeyId", "KmsKeyId", key).OK()
		s.Root.Query("ec2:EnableEbsEncryptionByDefault").OK()
		createFleet(s.Root)
		s.requestSpot(s.Root, "t2.nano")
		first := s.wantRunning(2)
		s.Root.JSON("kms:DisableKey", `{"KeyId": "`+key+`"}`).OK()
		s.terminate(first)
		s.wantRunning(0)
		s.Root.JSON("kms:EnableKey", `{"KeyId": "`+key+`"}`).OK()
		s.admin("PUT", "/accounts/first/policy",
			servicetest.Policy(authzAllowAll, `"Effect": "Deny", "Action": "kms:*", "Resource": "*"`))
		s.wantRunning(0)
		s.admin("DELETE", "/accounts/first/policy", "")
		s.wantRunning(2)
	})
}
