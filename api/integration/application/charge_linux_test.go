package application

import (
	"context"
	"crypto/rand"
	"encoding/base64"
	"fmt"
	"strings"
	"syscall"
	"testing"
	"time"

	"eucad/api/service/servicetest"
	"eucad/roles/sim"
	"eucad/scripts/tier"
	"eucad/store/cloud"
)

// newSiteOnSmallDisk gives the first account the default quotas. The restore log is on.
func newSiteOnSmallDisk(t *testing.T, mib int) *messagingSite {
	t.Parallel()
	dir := t.TempDir()
	if err := syscall.Mount("tmpfs", dir, "tmpfs", 0, fmt.Sprintf("size=%dm", mib)); err != nil {
		tier.Missing(t, "a small file system needs root: %v", err)
	}
	t.Cleanup(func() { syscall.Unmount(dir, syscall.MNT_DETACH) })
	s := newMessagingSite(t, func(o *sim.Options) { o.Config.Dir, o.Config.BackupEvery = dir, time.Hour })
	s.changeAccount(func(a *cloud.Account) { a.Limits = cloud.Limits{} })
	return s
}

// untilRefused repeats a call, and returns its first failure, or its last response.
func untilRefused(most int, call func(n int) *servicetest.Response) (r *servicetest.Response) {
	for n := range most {
		if r = call(n); r.Code() != "" {
			break
		}
	}
	return r
}

func (s *messagingSite) wantProblem(database string) {
	s.t.Helper()
	problems := fmt.Sprint(s.FrontEnd().DB().Troubles().All())
	if !strings.Contains(problems, s.Root.Account) || !strings.Contains(problems, " in "+database) {
		s.t.Errorf("the problems do not name the account in %s: %s", database, problems)
	}
}

func launch(c *servicetest.Client) *servicetest.Response {
	image, _, err := c.Site.AddImage(context.Background(), c.Account, rand.Text(), 1)
	c.Site.Must(err)
	return c.Query("ec2:RunInstances", "ImageId", image.ID, "InstanceType", "t3.micro", "MinCount", "1",
		"MaxCount", "1")
}

func TestRecordsLeaveSpaceForOthers(t *testing.T) {
	s := newSiteOnSmallDisk(t, 80)
	_, err := s.AddHosts(t.Context(), sim.HostOptions{Node: sim.Node("one", "test-1a",
		cloud.Capacity{CPUs: 64, MemoryMiB: 1 << 16, DiskGiB: 1000}, cloud.Overcommit{CPU: 1, Memory: 1, Disk: 1})})
	s.Must(err)
	instance := launch(s.Root).OK().Field("instanceId")
	s.Root.Query("ec2:ModifyInstanceAttribute", "InstanceId", instance, "DisableApiTermination.Value", "true").OK()
	data := make([]byte, 16_000)
	rand.Read(data)
	s.Root.Query("ec2:CreateLaunchTemplate", "LaunchTemplateName", "large",
		"LaunchTemplateData.UserData", base64.StdEncoding.EncodeToString(data)).OK()
	addVersion := func(int) *servicetest.Response {
		return s.Root.Query("ec2:CreateLaunchTemplateVersion", "LaunchTemplateName", "large", "SourceVersion", "1",
			"LaunchTemplateData.InstanceType", "t3.micro")
	}
	untilRefused(2000, addVersion).Fails("ResourceLimitExceeded", "store-share")
	s.wantProblem("the store")

	launch(s.Other).OK()
	s.Other.REST("s3", "PUT", "/theirs", "").OK()
	s.Other.REST("s3", "PUT", "/theirs/k", strings.Repeat("x", 1<<20)).OK()
	s.queueOf(s.Other, "theirs").send("hello").OK()
	if !s.sqlite { // only the daily limit knows the size of a disk
		return
	}

	s.restart()
	addVersion(0).Fails("ResourceLimitExceeded", "4.0 MiB of records")
	s.Root.Query("ec2:ModifyInstanceAttribute", "InstanceId", instance, "DisableApiTermination.Value", "false").OK()
	s.Root.Query("ec2:TerminateInstances", "InstanceId.1", instance).OK()
	s.Root.Query("ec2:DeleteLaunchTemplate", "LaunchTemplateName", "large").OK()
	launch(s.Root).OK()
}

// SDKs add a client token to each of these calls, whose response the store keeps for two days.
func TestCleaningUpReturnsTheQuota(t *testing.T) {
	play(t, func(s *messagingSite) {
		s.limit(cloud.QuotaStoreMiB, 1)
		for round := range 4 {
			s.Root.Query("ec2:CreateLaunchTemplate", "LaunchTemplateName", "large",
				"LaunchTemplateData.UserData", base64.StdEncoding.EncodeToString(make([]byte, 16_000))).OK()
			added := 0
			untilRefused(100, func(n int) *servicetest.Response {
				added = n
				return s.Root.Query("ec2:CreateLaunchTemplateVersion", "LaunchTemplateName", "large", "SourceVersion", "1",
					"LaunchTemplateData.InstanceType", "t3.micro", "ClientToken", rand.Text())
			}).Fails("ResourceLimitExceeded", "store-mib")
			if added < 20 {
				s.t.Fatalf("round %d had room for %d versions", round, added)
			}
			s.Root.Query("ec2:DeleteLaunchTemplate", "LaunchTemplateName", "large").OK()
		}
	})
}

func TestRecordLimitInEachService(t *testing.T) {
	play(t, func(s *messagingSite) {
		vpc, q := s.Root.Query("ec2:DescribeVpcs").OK().Field("vpcId"), s.queue("old")
		s.Root.Query("cloudformation:CreateStack", "StackName", "old", "TemplateBody",
			`{"Resources": {"Queue": {"Type": "AWS::SQS::Queue"}}}`).OK()
		sleep(60)
		s.Root.Query("cloudformation:DescribeStacks").OK("CREATE_COMPLETE")
		s.limit(cloud.QuotaStoreMiB, 0)

		const why = "store-mib"
		s.Root.Query("ec2:CreateTags", "ResourceId.1", vpc, "Tag.1.Key", "k").Fails("ResourceLimitExceeded", why)
		s.Root.Query("ec2:CreateVpc", "CidrBlock", "10.0.0.0/16", "DryRun", "true").Fails("ResourceLimitExceeded", why)
		s.Root.Query("iam:CreateUser", "UserName", "u").Fails("LimitExceeded", why)
		s.Root.Query("cloudwatch:PutDashboard", "DashboardName", "d", "DashboardBody", `{"widgets": []}`).
			Fails("LimitExceeded", why)
		s.Root.JSON("kms:CreateKey", `{}`).Fails("LimitExceededException", why)
		s.Root.JSON("logs:CreateLogGroup", `{"logGroupName": "g"}`).Fails("LimitExceededException", why)
		sqsCall(s.Root, "CreateQueue", "QueueName", "new").Fails("OverLimit", why)

		q.send("messages have limits of their own").OK()
		q.call("DeleteQueue").OK()
		s.Root.Query("cloudformation:DeleteStack", "StackName", "old").OK()
		sleep(120)
		s.Root.Query("cloudformation:ListStacks").OK("DELETE_COMPLETE")
	})
}

func TestEmptyObjectsLeaveSpaceForOthers(t *testing.T) {
	s := newSiteOnSmallDisk(t, 80)
	if !s.sqlite {
		t.Skip("PostgreSQL does not tell the size of its disk")
	}
	s.limit(cloud.QuotaDiskShare, 2)
	s.Root.REST("s3", "PUT", "/mine", "").OK()
	key := func(n int) string { return fmt.Sprintf("/mine/%01000d", n) }
	put := func(n int) *servicetest.Response {
		return s.Root.REST("s3", "PUT", key(n), "", "X-Amz-Meta-Text", strings.Repeat("x", 2000))
	}
	untilRefused(400, put).Fails("ServiceQuotaExceededException", "disk-share")
	s.wantProblem("the object index")
	s.restart()
	put(400).Fails("ServiceQuotaExceededException", "disk-share")
	s.Root.REST("s3", "POST", key(400)+"?uploads=", "").Fails("ServiceQuotaExceededException", "disk-share")
	s.Other.REST("s3", "PUT", "/theirs", "").OK()
	s.Other.REST("s3", "PUT", "/theirs/k", "").OK()
	for n := range 20 {
		s.Root.REST("s3", "DELETE", key(n), "").OK()
	}
	put(400).OK()
}

func TestRewritingObjectsIsLimited(t *testing.T) {
	play(t, func(s *messagingSite) {
		s.limit(cloud.QuotaStoreWrites, 1)
		s.Root.REST("s3", "PUT", "/mine", "").OK()
		put := func(key int) *servicetest.Response {
			return s.Root.REST("s3", "PUT", fmt.Sprint("/mine/", key), strings.Repeat("x", 16<<10))
		}
		untilRefused(100, put).OK()
		untilRefused(70, func(int) *servicetest.Response { return put(0) }).
			Fails("ServiceQuotaExceededException", "store-write-mib")
		s.wantProblem("the object index")
		untilRefused(99, func(n int) *servicetest.Response {
			return s.Root.REST("s3", "DELETE", fmt.Sprint("/mine/", n), "")
		}).OK()
		s.limit(cloud.QuotaStoreWrites, 100)
		s.limit(cloud.QuotaObjects, 0) // the index of any engine is counted, beyond a minimum for buckets
		untilRefused(400, func(n int) *servicetest.Response {
			return s.Root.REST("s3", "PUT", fmt.Sprintf("/mine/%01000d", n), "", "X-Amz-Meta-Text", strings.Repeat("x", 2000))
		}).Fails("ServiceQuotaExceededException", "object-gib")
	})
}
