package replay

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"eucad/api/ec2/action"
	"eucad/api/ec2/instance"
	"eucad/roles/frontend/control"
	"eucad/roles/frontend/rescue"
	"eucad/store"
	"eucad/store/backup"
	"eucad/store/cloud"
	"eucad/store/cloud/place"
	"eucad/store/module/deletion"
	"eucad/store/module/ec2"
	"eucad/store/module/ec2/trim"
	"eucad/store/schema"
)

// A Backup is the saved state of a real cloud; see backup.Extract.
type Backup struct{ At, Dir, KeyFile string }

const (
	region   = "replay-1"
	arch     = "x86_64"
	maxZones = 256 // /16 subnets in a tenant's VPC
)

// openStore opens a scratch store, and unlinks its files at once. Not even SIGKILL then leaves a large file, or the
// secrets of a backup.
func (r *run) openStore(ctx context.Context) (err error) {
	tmp, err := os.MkdirTemp("", "eucad-replay-")
	if err != nil {
		return fmt.Errorf("create a temporary directory: %w", err)
	}
	defer os.RemoveAll(tmp)
	dir := tmp
	if b := r.opt.Backup; b != nil {
		dir = filepath.Join(tmp, "backup")
		sum, err := backup.Extract(ctx, b.At, b.Dir, b.KeyFile, dir)
		if err != nil {
			return err
		}
		r.result.Provenance.Add("backup", b.At, sum)
	}
	r.db, err = schema.Open(filepath.Join(dir, backup.StoreFile), store.WithClock(r.clock),
		ec2.WithSpotNotice(r.opt.SpotNotice),
		store.WithScratch(func(c store.Change) { r.changes = append(r.changes, c) }))
	return err
}

// setUp builds the cloud at time zero.
func (r *run) setUp(ctx context.Context) error {
	var nodes []cloud.Node
	var existing []cloud.Instance
	err := r.db.Write(ctx, func(tx store.Tx) (err error) {
		if existing, err = ec2.Instances.All(ctx, tx); err != nil {
			return err
		}
		if err := r.resumeClock(ctx, tx.Rx); err != nil {
			return err
		}
		if err := deletion.Disable(ctx, tx); err != nil {
			return err
		}
		if r.opt.Backup == nil {
			if err := trim.Schema(ctx, tx, r.opt.needs()); err != nil {
				return err
			}
		}
		nodes, err = r.addNodes(ctx, tx)
		return err
	})
	if err != nil {
		return err
	}
	for _, n := range nodes {
		r.addNode(&n)
		r.zones = append(r.zones, n.Zones()...)
	}
	slices.Sort(r.zones)
	if r.zones = slices.Compact(r.zones); len(r.zones) > maxZones {
		return fmt.Errorf("the nodes are in %d zones; the limit is %d", len(r.zones), maxZones)
	}
	if r.arch = arch; !slices.ContainsFunc(nodes, func(n cloud.Node) bool { return n.Arch == arch }) {
		r.arch = nodes[0].Arch
	}
	r.result.Nodes, r.result.VCPUs, r.result.MemoryMiB = len(nodes), r.meter.capacity.CPUs, r.meter.capacity.MemoryMiB
	r.result.GPUs, r.anyGPU = r.meter.gpus, anyModel(nodes)

	r.env = &action.Env{DB: r.db, Cfg: action.Config{Site: cloud.Site{Region: region},
		Zones: func() []string { return r.zones }, Types: &cloud.Types{}, Policy: r.opt.Policy}}
	r.instances = &instance.Server{Env: r.env}
	r.control = control.New(r.db, control.Options{})
	r.rescuer = rescue.New(r.db, rescue.Options{Policy: r.opt.Policy, Fencer: head{r}, OutagesExpected: true})
	r.setUpPasses(ctx, nodes)
	if err := r.addImage(ctx); err != nil {
		return err
	}

	slices.SortFunc(existing, func(a, b cloud.Instance) int { return cmp.Compare(a.ID, b.ID) })
	for _, i := range existing {
		if !i.Holds() {
			continue
		}
		r.result.Existing++
		if err := r.follow(ctx, &i); err != nil {
			return err
		}
	}
	return errors.Join(r.setUpBatch(ctx), r.scheduleFailures(ctx, nodes))
}

// needs returns what a run without a backup needs of the schema. Any script may read the guests of a node.
func (o *Options) needs() trim.Needs {
	_, script := o.Policy.(*place.Script)
	return trim.Needs{AccountUse: place.Admits(o.Policy),
		Nodes: script || place.Consolidates(o.Policy) || len(o.Failures) > 0 || o.Batch.Log != nil}
}

// addNodes stores the nodes of the options, and returns all nodes by name.
func (r *run) addNodes(ctx context.Context, tx store.Tx) ([]cloud.Node, error) {
	nodes, err := ec2.Nodes.All(ctx, tx)
	if err != nil {
		return nil, err
	}
	byName := func(a, b cloud.Node) int { return cmp.Compare(a.Name, b.Name) }
	slices.SortFunc(nodes, byName)
	zone, taken := "", map[string]bool{}
	models := map[string]cloud.Node{} // the first node of each zone
	for _, n := range slices.Backward(nodes) {
		zone, taken[n.Name], models[n.Zone] = min(cmp.Or(zone, n.Zone), n.Zone), true, n
	}
	over := cloud.Overcommit{CPU: cmp.Or(r.opt.CPUOvercommit, 1), Memory: cmp.Or(r.opt.MemoryOvercommit, 1), Disk: 1}
	for _, add := range r.opt.Nodes {
		if taken[add.Name] {
			return nil, fmt.Errorf("cannot add node %s: there already is a node of that name", add.Name)
		}
		taken[add.Name] = true
		n := cloud.Node{Name: add.Name, Zone: cmp.Or(add.Zone, zone, region+"a"), Arch: arch, Kind: "sim",
			Features: cloud.FeatureAWSNames}
		for _, z := range []string{zone, n.Zone} { // or the backup's instances could not run on it
			if model, ok := models[z]; ok {
				n.Arch, n.Kind, n.Features = model.Arch, model.Kind, model.Features
			}
		}
		n.Devices = nodeDevices(add.GPUs)
		n.SetHost(cloud.Capacity{CPUs: add.CPUs, MemoryMiB: add.MemoryMiB}, over)
		if err := ec2.Nodes.Put(ctx, tx, n); err != nil {
			return nil, err
		}
		nodes = append(nodes, n)
	}
	if len(nodes) == 0 {
		return nil, errors.New("the cloud has no nodes; list some with --nodes")
	}
	slices.SortFunc(nodes, byName)
	return nodes, nil
}

// resumeClock starts the run at the time of a backup's last change.
func (r *run) resumeClock(ctx context.Context, rx store.Rx) error {
	rev, err := rx.Rev(ctx)
	if err != nil || rev == 0 {
		return err
	}
	last, err := rx.Changes(ctx, rev-1, 1)
	if len(last) > 0 && last[0].At.Unix() > 0 { // older releases did not record it
		r.clock.start = last[0].At
	}
	return err
}

// addImage adds the public image that all VMs of the trace boot from a network volume.
func (r *run) addImage(ctx context.Context) error {
	owner, err := r.account(ctx, "replay images")
	if err != nil {
		return err
	}
	r.hold(owner)
	return r.db.Write(ctx, func(tx store.Tx) error {
		const root, hash = "/dev/sda1", "replay" // with the hash of an imported file, a launch reads no snapshot
		s := cloud.Snapshot{ID: cloud.NewID("snap"), AccountID: owner.id, State: cloud.SnapshotCompleted, SizeGiB: 1,
			SizeBytes: 1 << 30, Hash: hash, Created: tx.Now()}
		m := cloud.Image{AccountID: owner.id, Name: "replay", Type: "machine", Arch: r.arch, State: "available",
			RootDevice: root, Hash: hash, SizeBytes: s.SizeBytes, Public: true, Mappings: []cloud.ImageMapping{
				{Device: root, SnapshotID: s.ID, SizeGiB: s.SizeGiB, DeleteOnTermination: true, VolumeType: "gp3"}}}
		err := errors.Join(ec2.Snapshots.Put(ctx, tx, s), ec2.AddImage(ctx, tx, &m))
		r.image = m.ID
		return err
	})
}
