package storage

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"eucad/api/dlm/wire"
	"eucad/api/protocol"
	"eucad/api/service/servicetest"
	"eucad/hyper"
	hypersim "eucad/hyper/sim"
	"eucad/roles/sim"
	"eucad/store"
	"eucad/store/base/clock"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
	"eucad/store/storetest"
)

// dlmSite has one node, and starts at midnight in virtual time.
type dlmSite struct {
	*servicetest.Site
	t      *testing.T
	host   *sim.Host
	role   string
	offset atomic.Int64 // of the wall clock

	freezes     atomic.Int64
	whileFrozen func()
}

type watchedDriver struct {
	*hypersim.Driver
	s *dlmSite
}

func (d watchedDriver) Freeze(ctx context.Context, id string) error {
	defer d.s.whileFrozen()
	d.s.freezes.Add(1)
	return d.Driver.Freeze(ctx, id)
}

func inSite(t *testing.T, test func(*dlmSite)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := &dlmSite{t: t, whileFrozen: func() {}}
		s.Site = servicetest.New(t, func(o *sim.Options) {
			o.Clock = clock.WithWall(nil, func() time.Time { return time.Now().Add(time.Duration(s.offset.Load())) })
		})
		hosts, err := s.AddHosts(t.Context(), sim.HostOptions{
			Node:  cloud.Node{Name: "n1", Zone: "test-1a", Arch: "x86_64", Kind: "sim", CPUs: 8, MemoryMiB: 8192, DiskGiB: 1000},
			Guard: func(d *hypersim.Driver) hyper.Driver { return watchedDriver{d, s} }})
		s.Must(err)
		s.host, s.role = hosts[0], s.addRole("default", "")
		test(s)
		if problems, err := storetest.Check(t, s.StoreFile()); err != nil || len(problems) > 0 {
			t.Errorf("eucad check: %v, %v", problems, err)
		}
	})
}

// addRole does what aws dlm create-default-role does.
func (s *dlmSite) addRole(name, policySuffix string) string {
	arn := s.Root.Query("iam:CreateRole", "RoleName", name, "AssumeRolePolicyDocument", servicetest.Policy(
		`"Effect": "Allow", "Action": "sts:AssumeRole", "Principal": {"Service": "dlm.amazonaws.com"}`)).OK().Field("Arn")
	s.Root.Query("iam:AttachRolePolicy", "RoleName", name,
		"PolicyArn", "arn:aws:iam::aws:policy/service-role/AWSDataLifecycleManagerServiceRole"+policySuffix).OK()
	return arn
}

func (s *dlmSite) changeAccount(change func(*cloud.Account)) {
	s.Must(s.Write(s.t.Context(), func(ctx context.Context, tx store.Tx) error {
		a, _, err := store.Accounts.Find(ctx, tx, s.Root.Account)
		change(&a)
		return cmp.Or(err, store.Accounts.Put(ctx, tx, a))
	}))
}

func settle() { time.Sleep(10 * time.Second) }

func dlmCall(c *servicetest.Client, in any) *servicetest.Response {
	method, target, _, body := wire.Model.EncodeRESTJSON(in)
	return c.REST("dlm", method, target.RequestURI(), string(body))
}

const keepTwo = `{"Name": "hourly", "CreateRule": {"Interval": 1}, "RetainRule": {"Count": 2}}`

// request returns a policy for the resources with the tag backup=yes. more continues its details.
func (s *dlmSite) request(resourceType, schedules, more string) *wire.CreateLifecyclePolicyInput {
	var d wire.PolicyDetails
	s.Must(protocol.DecodeJSON(fmt.Appendf(nil, `{"ResourceTypes": [%q], "Schedules": [%s],
		"TargetTags": [{"Key": "unused", "Value": ""}, {"Key": "backup", "Value": "yes"}] %s}`,
		resourceType, schedules, more), &d))
	return &wire.CreateLifecyclePolicyInput{Description: new("test"), ExecutionRoleArn: new(s.role), State: new("ENABLED"),
		PolicyDetails: &d}
}

func (s *dlmSite) create(resourceType, schedules, more string) string {
	defer settle()
	return dlmCall(s.Root, s.request(resourceType, schedules, more)).OK().Field("PolicyId")
}

func (s *dlmSite) wantPolicy(id string, texts ...string) *servicetest.Response {
	s.t.Helper()
	return dlmCall(s.Root, &wire.GetLifecyclePolicyInput{PolicyId: &id}).OK(texts...)
}

func (s *dlmSite) ec2(field, action string, parameters ...string) string {
	s.t.Helper()
	defer time.Sleep(time.Second)
	return s.Root.Query("ec2:"+action, parameters...).OK().Field(field)
}

func (s *dlmSite) tag(id, key, value string) string {
	s.ec2("", "CreateTags", "ResourceId.1", id, "Tag.1.Key", key, "Tag.1.Value", value)
	return id
}

func (s *dlmSite) volume() string {
	return s.tag(s.ec2("volumeId", "CreateVolume", "AvailabilityZone", "test-1a", "Size", "1"), "backup", "yes")
}

// instance returns a target that has data volumes.
func (s *dlmSite) instance(volumes ...string) string {
	m, _, err := s.AddImage(s.t.Context(), s.Root.Account, "tiny", 1)
	s.Must(err)
	id := s.ec2("instanceId", "RunInstances", "ImageId", m.ID, "InstanceType", "t2.nano", "MinCount", "1", "MaxCount", "1")
	for i, v := range volumes {
		s.ec2("", "AttachVolume", "InstanceId", id, "VolumeId", v, "Device", fmt.Sprintf("/dev/sd%c", 'f'+i))
	}
	return s.tag(id, "backup", "yes")
}

// skip lets time pass while eucad is down, which is also much cheaper.
func (s *dlmSite) skip(d time.Duration) {
	s.Must(cmp.Or(s.Stop(), s.host.Kill()))
	time.Sleep(d)
	s.host.Boot()
	s.Must(s.Start(s.t.Context()))
	settle()
}

// snapshots returns those that were taken of volumes, oldest first.
func (s *dlmSite) snapshots() (all []cloud.Snapshot) {
	s.Must(s.Read(s.t.Context(), func(ctx context.Context, rx store.Rx) (err error) {
		all, err = ec2.Snapshots.All(ctx, rx)
		return err
	}))
	slices.SortFunc(all, func(a, b cloud.Snapshot) int {
		return cmp.Or(a.Created.Compare(b.Created), cmp.Compare(a.ID, b.ID))
	})
	return slices.DeleteFunc(all, func(v cloud.Snapshot) bool { return v.VolumeID == "" || v.Recycled != nil })
}

// want requires exactly one snapshot from each of these hours since the start.
func (s *dlmSite) want(hours ...int) []cloud.Snapshot {
	s.t.Helper()
	var got []int
	all := s.snapshots()
	for _, v := range all {
		got = append(got, int(v.Created.Sub(time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC)).Hours()))
	}
	if !slices.Equal(got, hours) {
		s.t.Fatalf("there are snapshots from the hours %v, want %v", got, hours)
	}
	return all
}

// wantTags takes pairs of key and value.
func (s *dlmSite) wantTags(id string, pairs ...string) {
	s.t.Helper()
	for p := range slices.Chunk(pairs, 2) {
		s.Root.Query("ec2:DescribeTags", "Filter.1.Name", "resource-id", "Filter.1.Value.1", id,
			"Filter.2.Name", "key", "Filter.2.Value.1", p[0]).OK("<value>" + p[1])
	}
}
