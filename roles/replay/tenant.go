package replay

import (
	"cmp"
	"context"
	"fmt"
	"hash/fnv"
	"math"
	"net/netip"
	"slices"
	"strconv"
	"time"

	"eucad/api/authz"
	"eucad/api/ec2/wire"
	"eucad/api/service"
	"eucad/roles/replay/trace"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/cloud/place"
	"eucad/store/module/ec2"
	"eucad/store/module/ec2/trim"
)

const (
	retryEvery = time.Minute

	// maxIdleAccounts is how many accounts without a VM are kept. Some traces have millions of tenants.
	maxIdleAccounts = 1024

	// maxIdleTypes is the same for instance types. In a log of jobs, nearly every line can have a new memory size.
	maxIdleTypes = 256
)

// An account is a tenant of the trace.
type account struct {
	id  string
	vms int
}

// request handles the arrival of a VM.
func (r *run) request(ctx context.Context, t trace.VM) error {
	v := &vm{name: t.ID, cpus: max(t.CPUs, 1), memoryMiB: max(t.MemoryMiB, 1), arrival: r.now(), left: t.Lifetime,
		endless: t.Lifetime > maxTime} // such as trace.Forever
	v.spot = r.market.Float64() < r.opt.SpotShare || t.Spot
	v.tags, v.gpus, v.load.steps = r.tags(t), t.GPUs, t.CPULoad
	var err error
	if v.account, err = r.account(ctx, t.Account); err != nil {
		return err
	}
	r.hold(v.account)
	if r.arrivals++; r.arrivals >= ballastAfter && r.ballast == nil {
		r.ballast = make([]byte, ballastSize)
	}
	if r.measures(v.arrival) {
		if r.result.Requests++; v.spot {
			r.result.SpotRequests++
		}
		r.meter.request(r.fragmentation(v))
	}
	return r.launch(ctx, v)
}

// tags returns those of a VM, with its lifetime hint. A hint in the trace comes first.
func (r *run) tags(t trace.VM) []cloud.Tag {
	tags := t.Tags.List()
	hinted := slices.ContainsFunc(tags, func(t cloud.Tag) bool { return t.Key == place.LifetimeTag })
	if !r.opt.LifetimeHints || hinted || t.Lifetime > maxTime {
		return tags
	}
	seconds := min(t.Lifetime.Seconds()*math.Exp(r.opt.HintError*r.hints.NormFloat64()), maxTime.Seconds())
	return append(tags, cloud.Tag{Key: place.LifetimeTag, Value: strconv.FormatFloat(seconds, 'f', 3, 64)})
}

// launch does what RunInstances does for v.
func (r *run) launch(ctx context.Context, v *vm) error {
	in, err := r.input(ctx, v)
	if err != nil {
		return err
	}
	var i *cloud.Instance
	var price ec2.SpotPrice
	asTenant := service.As(ctx, v.account.id, authz.NewCaller(&authz.Identity{Account: v.account.id}, "ec2", nil))
	err = r.db.Write(asTenant, func(tx store.Tx) error {
		checked, err := r.instances.Check(asTenant, tx.Rx, in)
		if err != nil {
			return err
		}
		checked.Tag(v.tags...)
		launched, err := checked.Run(asTenant, tx)
		if err != nil {
			return err
		}
		if i = &launched[0]; v.spot {
			price, err = ec2.CurrentSpotPrice(ctx, tx.Rx, i.Type, i.Zone)
		}
		return err
	})
	code := cloud.FaultCode(err)
	switch {
	case err == nil:
		v.id, v.requestID = i.ID, i.Spot.RequestID
		r.vms[v.id] = v
		r.noteWritten(i)
		if v.spot && r.measures(v.arrival) {
			r.meter.spotPrices, r.meter.spotLaunches = r.meter.spotPrices+price.Price, r.meter.spotLaunches+1
		}
		r.log(v, "placed", i.Node)
		return nil
	case code == "" || store.Unusable(err):
		return fmt.Errorf("launch VM %s: %w", v.name, err)
	case r.now()+retryEvery-v.arrival <= r.opt.RetryFor:
		retry := r.after(retryEvery, arrival, func() error { return r.launch(ctx, v) })
		retry.abandoned = func() error { return r.reject(ctx, v, err) }
		return nil
	}
	return r.reject(ctx, v, err)
}

// reject records that v is never launched.
func (r *run) reject(ctx context.Context, v *vm, fault error) error {
	code := cloud.FaultCode(fault)
	if r.measures(v.arrival) {
		if r.result.Rejected++; v.spot {
			r.result.SpotRejected++
		}
		r.result.Rejections[code]++
		r.meter.current().rejected++
	}
	r.log(v, "rejected", code)
	return r.release(ctx, v.account)
}

// typeName returns the instance type of a VM of the trace. Each shape is a type of its own.
func (v *vm) typeName() string {
	if v.gpus.Count > 0 {
		return fmt.Sprintf("trace.%dx%dx%d-%s", v.cpus, v.memoryMiB, v.gpus.Count, cmp.Or(v.gpus.Model, "any"))
	}
	return fmt.Sprintf("trace.%dx%d", v.cpus, v.memoryMiB)
}

// input returns the RunInstances request for v.
func (r *run) input(ctx context.Context, v *vm) (*wire.RunInstancesInput, error) {
	typ := v.typeName()
	in := &wire.RunInstancesInput{ImageId: &r.image, InstanceType: &typ, MinCount: new(int64(1)), MaxCount: new(int64(1))}
	if v.spot {
		in.InstanceMarketOptions = &wire.InstanceMarketOptionsRequest{MarketType: new("spot")}
		if limit := r.opt.SpotMaxPrice; limit > 0 {
			in.InstanceMarketOptions.SpotOptions = &wire.SpotMarketOptions{MaxPrice: new(fmt.Sprint(limit))}
		}
	}
	if _, ok := r.env.Cfg.Types.Get(typ); ok {
		return in, nil
	}
	t := cloud.Type{Name: typ, CPUs: v.cpus, MemoryMiB: v.memoryMiB, Arch: r.arch, Devices: v.gpus}
	if v.gpus.Count > 0 {
		t.Devices.Model = cmp.Or(v.gpus.Model, r.anyGPU)
	}
	return in, r.addType(ctx, t)
}

// terminate does what TerminateInstances does for v.
func (r *run) terminate(ctx context.Context, v *vm) error {
	var i cloud.Instance
	err := r.db.Write(ctx, func(tx store.Tx) (err error) {
		if i, err = ec2.Instances.Get(ctx, tx, v.account.id, v.id); err != nil {
			return err
		}
		return ec2.EndInstance(ctx, tx, &i, new(cloud.UserInitiated))
	})
	r.noteWritten(&i)
	return err
}

// purge deletes the rows of a terminated VM of the trace at once. A live cloud lists them for some hours.
func (r *run) purge(ctx context.Context, v *vm) error {
	err := r.db.Write(ctx, func(tx store.Tx) error {
		if v.requestID != "" {
			err := ec2.SpotRequests.Delete(ctx, tx, cloud.SpotRequest{ID: v.requestID, AccountID: v.account.id})
			if err != nil {
				return err
			}
		}
		return ec2.Instances.Delete(ctx, tx, cloud.Instance{ID: v.id, AccountID: v.account.id})
	})
	if err != nil {
		return err
	}
	return r.release(ctx, v.account)
}

// account returns the account of a tenant, which is created on first use. It has no quotas. Its ID follows from the
// name, because policies see it.
func (r *run) account(ctx context.Context, name string) (*account, error) {
	name = cmp.Or(name, "default")
	hash := fnv.New64a()
	hash.Write([]byte(name))
	id := fmt.Sprintf("%012d", hash.Sum64()%1e12)
	if a := r.accounts[id]; a != nil {
		return a, nil
	}
	err := r.db.Write(ctx, func(tx store.Tx) error {
		_, taken, err := tx.AccountByName(ctx, name)
		if err != nil {
			return err
		}
		a := cloud.Account{ID: id, Name: name, Created: tx.Now(), Limits: cloud.Limits{Unlimited: true}}
		if taken { // by an account of the backup
			a.Name += "-" + id
		}
		if err := store.Accounts.Put(ctx, tx, a); err != nil {
			return err
		}
		return ec2.AddNetwork(ctx, tx, r.network(id))
	})
	if err != nil {
		return nil, fmt.Errorf("create the account %s: %w", name, err)
	}
	r.accounts[id] = &account{id: id}
	r.idle++
	return r.accounts[id], nil
}

// network returns a default VPC that is not the limit of a run: it has large subnets, and no public addresses.
func (r *run) network(account string) *cloud.Network {
	n := cloud.NewNetwork(account, netip.MustParsePrefix("10.0.0.0/8"))
	n.Vpc.Default = true
	for k, zone := range r.zones {
		n.AddSubnet(cloud.Subnet{ID: cloud.NewID("subnet"), AccountID: account, VpcID: n.Vpc.ID, Zone: zone,
			CIDR: netip.PrefixFrom(netip.AddrFrom4([4]byte{10, byte(k)}), 16), Default: true})
	}
	return &n
}

// hold notes that a has one more VM.
func (r *run) hold(a *account) {
	if a.vms++; a.vms == 1 {
		r.idle--
	}
}

// release notes that a has one VM less, and deletes the idle accounts if there are too many.
func (r *run) release(ctx context.Context, a *account) error {
	if a.vms--; a.vms == 0 {
		r.idle++
	}
	if r.idle <= r.maxIdle {
		return nil
	}
	if err := r.db.Write(ctx, func(tx store.Tx) error { return trim.IndexAccounts(ctx, tx) }); err != nil {
		return err
	}
	r.idle = 0
	for id, a := range r.accounts { // the order has no effect on a result
		if a.vms > 0 {
			continue
		}
		delete(r.accounts, id)
		// One write each: after a statement, SQLite walks the journal of all pages that its savepoint has changed.
		err := r.db.Write(ctx, func(tx store.Tx) error { return tx.DeleteAccount(ctx, cloud.Account{ID: id}) })
		if err != nil {
			return err
		}
	}
	return nil
}
