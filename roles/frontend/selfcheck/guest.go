package selfcheck

import (
	"cmp"
	"context"
	"fmt"

	"eucad/api/ec2/wire"
	"eucad/roles/testguest"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

// ask leaves the guest time to report that its operation has timed out.
func (r *run) ask(ctx context.Context, n *node, req testguest.Request) (testguest.Response, error) {
	req.Timeout = cmp.Or(req.Timeout, r.checkTime())
	ctx, cancel := context.WithTimeout(ctx, req.Timeout+r.checkTime())
	defer cancel()
	return n.guest.Do(ctx, req)
}

// expect checks the text that an operation returns.
func (r *run) expect(ctx context.Context, n *node, op testguest.Op, text, want string) error {
	resp, err := r.ask(ctx, n, testguest.Request{Op: op, Text: text})
	if err == nil && resp.Text != want {
		err = fmt.Errorf("%s is %q in the guest, not %q", text, resp.Text, want)
	}
	return err
}

const restartServices = "the node itself serves DHCP, metadata and DNS: restart eucad there, and " + seeLog

func (r *run) metadata(ctx context.Context, n *node) result {
	lease, err := r.ask(ctx, n, testguest.Request{Op: testguest.Configure})
	if err == nil {
		n.mtu, err = lease.Size, r.readInstanceID(ctx, n)
	}
	if err != nil {
		return failed(err, restartServices)
	}
	return passed("DHCP and IMDSv2")
}

func (r *run) readInstanceID(ctx context.Context, n *node) error {
	return r.expect(ctx, n, testguest.Metadata, "meta-data/instance-id", n.instance)
}

func (r *run) dns(ctx context.Context, n *node) result {
	if err := r.expect(ctx, n, testguest.Resolve, n.hostname, n.address.String()); err != nil {
		return failed(err, restartServices)
	}
	return passed("%s", n.hostname)
}

// volume compares the root volume with its image, and then writes and reads a volume that it attaches.
func (r *run) volume(ctx context.Context, n *node) result {
	const fix = "run eucad doctor and eucad check on the front end, which examine the zone's volume storage, and " + seeLog
	if err := r.attachVolume(ctx, n); err != nil {
		return failed(err, fix)
	}
	if n.simulated() {
		return skipped(noRealGuest)
	}
	for _, req := range []testguest.Request{
		{Op: testguest.Verify, Text: rootSeed},
		{Op: testguest.Write, Disk: 1, Text: n.instance},
		{Op: testguest.Verify, Disk: 1, Text: n.instance},
	} {
		if _, err := r.ask(ctx, n, req); err != nil {
			return failed(fmt.Errorf("cannot %s disk %d: %w", req.Op, req.Disk+1, err), fix)
		}
	}
	return passed("the root volume and an attached one")
}

func (r *run) attachVolume(ctx context.Context, n *node) error {
	created, err := call[wire.CreateVolumeOutput](ctx, r,
		&wire.CreateVolumeInput{AvailabilityZone: &n.Zone, Size: new(int64(1))})
	if err != nil {
		return err
	}
	await := func(goal string, reached func(cloud.Volume) bool) error {
		var v cloud.Volume
		err := r.await(ctx, 2*r.checkTime(), func(rx store.Rx) (_ bool, err error) {
			v, err = ec2.Volumes.Get(ctx, rx, r.account.ID, *created.VolumeId)
			return reached(v), err
		})
		if err != nil {
			err = fmt.Errorf("a new volume was not %s: %s", goal, cmp.Or(v.Late, err.Error()))
		}
		return err
	}
	if err := await("created", func(v cloud.Volume) bool { return v.State == cloud.VolumeAvailable }); err != nil {
		return err
	}
	if _, err := call[wire.AttachVolumeOutput](ctx, r,
		&wire.AttachVolumeInput{VolumeId: created.VolumeId, InstanceId: &n.instance, Device: new("/dev/sdf")}); err != nil {
		return err
	}
	return await("attached", func(v cloud.Volume) bool { return v.InstanceID != "" && v.Attachment != cloud.Attaching })
}
