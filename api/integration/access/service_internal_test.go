package access

import (
	"context"
	"errors"
	"strings"
	"testing"

	"eucad/api/authz"
	ebs "eucad/api/ebs/wire"
	"eucad/api/ec2/wire"
	iam "eucad/api/iam/wire"
	"eucad/api/service"
	"eucad/api/service/servicetest"
	"eucad/store"
	"eucad/store/cloud"
)

func as(t *testing.T, site *servicetest.Site, id authz.Identity) (context.Context, *service.Handler) {
	return service.As(t.Context(), site.Root.Account, authz.NewCaller(&id, "scaling", nil)), site.API().(*service.Handler)
}

func TestInternalCallsNeedAPrincipal(t *testing.T) {
	t.Parallel()
	site := servicetest.New(t)
	ctx, api := as(t, site, authz.Identity{ServicePrincipal: "scaling.amazonaws.com"})
	in := &wire.CreateVpcInput{CidrBlock: new("10.9.0.0/16")}
	if _, err := service.Call[wire.CreateVpcOutput](ctx, api, in, ""); cloud.FaultCode(err) != cloud.AccessDeniedJSON {
		t.Errorf("a service that no policy names got %v", err)
	}
	_, err := service.Call[wire.CreateVpcOutput](t.Context(), api, in, "")
	for _, err := range []error{err, authz.Check(t.Context()), authz.InHandler("ec2:CreateVpc")(t.Context(), in)} {
		if !errors.Is(err, authz.ErrNoPrincipal) {
			t.Errorf("work without a principal got %v", err)
		}
	}
	if strings.Contains(site.Root.Query("ec2:DescribeVpcs").OK().Body, *in.CidrBlock) {
		t.Error("a denied call created the VPC")
	}
}

func TestIdempotencyKey(t *testing.T) {
	t.Parallel()
	site := servicetest.New(t)
	site.Root.Query("iam:CreateUser", "UserName", "ann").OK()
	ctx, api := as(t, site, authz.Identity{Account: site.Root.Account})
	create := func(user string) (*iam.CreateAccessKeyOutput, error) {
		return service.Call[iam.CreateAccessKeyOutput](ctx, api, &iam.CreateAccessKeyInput{UserName: &user}, "step 1")
	}
	first, err := create("ann")
	site.Must(err)
	second, err := create("ann")
	site.Must(err)
	secret, list := *first.AccessKey.SecretAccessKey, site.Root.Query("iam:ListAccessKeys", "UserName", "ann").Body
	if *second.AccessKey.SecretAccessKey != secret || strings.Count(list, "<member>") != 1 {
		t.Errorf("the repeated call made another key: %s", list)
	}
	for user, want := range map[string]string{"bea": store.TokenMismatch, "no name": "ValidationError"} {
		if _, err := create(user); cloud.FaultCode(err) != want {
			t.Errorf("the same key for %q: %v, want %s", user, err, want)
		}
	}
	site.Must(site.Read(t.Context(), func(ctx context.Context, rx store.Rx) error {
		var stored string
		err := rx.Row(ctx, `SELECT result FROM client_token WHERE token = 'step 1'`).Scan(&stored)
		if strings.Contains(stored, secret) {
			t.Errorf("the stored output is %q, want a sealed one", stored)
		}
		return err
	}))

	start := &ebs.StartSnapshotInput{VolumeSize: new(int64(1)), Tags: []ebs.Tag{{Key: new("aws:scaling:group")}}}
	snapshot, err := service.Call[ebs.StartSnapshotOutput](ctx, api, start, "step 2")
	site.Must(err)
	site.Root.Query("ec2:DescribeSnapshots", "SnapshotId.1", *snapshot.SnapshotId).OK("aws:scaling:group")
	_, err = service.Call[ebs.CompleteSnapshotOutput](ctx, api, &ebs.CompleteSnapshotInput{}, "step 3")
	if err == nil || !strings.Contains(err.Error(), "no idempotency key") {
		t.Errorf("an action that would ignore its key got %v", err)
	}
}

// A retry has a new signature, and may order its parameters differently.
func TestClientTokenCoversTheRequest(t *testing.T) {
	t.Parallel()
	root := servicetest.New(t).Root
	create := func(form string) *servicetest.Response {
		return root.REST("ec2", "POST", "/", "Action=CreateVolume&ClientToken=once&"+form)
	}
	id := create("Size=1&AvailabilityZone=test-1a").OK().Field("volumeId")
	create("AvailabilityZone=test-1a&Size=1&DryRun=false&Version=2015-10-01&Timestamp=1&SnapshotId=").OK(id)
	create("Size=2&AvailabilityZone=test-1a").Fails(store.TokenMismatch)
}
