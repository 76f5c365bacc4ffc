package orphan

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"eucad/hyper"
	"eucad/store"
	"eucad/store/backup/identity"
	"eucad/store/backup/redo"
	"eucad/store/base/backoff"
	"eucad/store/base/clock"
	"eucad/store/block"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

const (
	// othersTime is how long the nodes that have answered wait for the others, which may have their guests.
	othersTime = 10 * time.Second

	// answerTime is how long a connected node goes without a plan if it, or its volume server, does not answer.
	answerTime = time.Minute
)

// A Locator has restored records follow the guests, before their nodes get plans. Each node says which disks it has
// given to which guest. Only a lease that the volume server confirms counts, so a node cannot claim another's guest.
type Locator struct {
	*Manager
	Connected func(node string) bool
	Located   func() // is called when Ready may have changed

	mu        sync.Mutex
	loaded    bool
	unlocated []string
	impatient bool
}

// Ready reports whether a node may get a plan.
func (l *Locator) Ready(node string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.loaded && (len(l.unlocated) == 0 || l.impatient && !slices.Contains(l.unlocated, node))
}

func (l *Locator) update(change func()) {
	l.mu.Lock()
	change()
	l.mu.Unlock()
	l.Located()
}

// Run returns when all nodes are located.
func (l *Locator) Run(ctx context.Context) error {
	var nodes []string
	err := l.DB.Read(ctx, func(rx store.Rx) (err error) {
		nodes, err = ec2.UnlocatedNodes(ctx, rx)
		return err
	})
	if err != nil && ctx.Err() == nil { // a damaged store must not keep plans from hosts
		slog.Warn("cannot read which nodes a restore has yet to ask for their guests", "err", err)
	}
	if l.update(func() { l.loaded, l.unlocated = true, slices.Clone(nodes) }); len(nodes) == 0 {
		return nil
	}
	defer l.DB.Clock().AfterFunc(othersTime, func() { l.update(func() { l.impatient = true }) }).Stop()
	var all sync.WaitGroup
	for _, node := range nodes {
		all.Go(func() { l.await(ctx, node) })
	}
	all.Wait()
	return nil
}

func (l *Locator) await(ctx context.Context, node string) {
	c := l.DB.Clock()
	defer l.DB.Troubles().Note("the node "+node, nil, "")
	for wait, absent := minRetry, c.Now(); ; wait = backoff.Next(wait, minRetry, maxRetry) {
		err := l.locate(ctx, node)
		if !l.Connected(node) {
			absent = c.Now()
		}
		if errors.Is(err, errOlder) {
			err = l.awaitConfirmation(ctx, node)
		} else if err != nil && clock.Since(c, absent) > answerTime {
			slog.Warn("cannot compare a node's guests with the restored records; any that have moved lose their disks",
				"node", node, "err", err)
			err = nil
		}
		if err == nil {
			err = l.DB.Write(ctx, func(tx store.Tx) error { return ec2.MarkLocated(ctx, tx, node) })
		}
		if err == nil {
			l.update(func() { l.unlocated = slices.DeleteFunc(l.unlocated, func(n string) bool { return n == node }) })
		}
		if err == nil || !clock.Sleep(ctx, c, wait) {
			return
		}
	}
}

// awaitConfirmation fails during a rewind. A node of 0.11.0 would take the network of the guests that its plan omits.
func (l *Locator) awaitConfirmation(ctx context.Context, node string) error {
	return l.DB.Read(ctx, func(rx store.Rx) error {
		w, err := rx.Rewind(ctx)
		if w == nil {
			return err
		}
		l.DB.Troubles().Note("the node "+node, errOlder, "upgrade it, or run eucad restore --confirm")
		return errOlder
	})
}

func (l *Locator) locate(ctx context.Context, node string) error {
	asking, cancel := l.DB.Clock().WithTimeout(ctx, askTime)
	defer cancel()
	h, err := l.Host(asking, node)
	if h == nil {
		return err
	}
	holdings, err := h.Holdings(asking)
	if err == nil {
		err = l.DB.Write(ctx, func(tx store.Tx) error { return ec2.ReserveAddresses(ctx, tx, holdings.Addresses) })
	}
	if err == nil && holdings.Silence > 0 {
		err = l.compareWithLog(ctx, node, holdings.Silence)
	}
	pools := map[string]map[string]block.Info{}
	for _, id := range slices.Sorted(maps.Keys(holdings.Guests)) {
		err = cmp.Or(err, l.follow(ctx, node, id, holdings.Guests[id], pools))
	}
	return err
}

// compareWithLog turns the restore into a rewind if a node has heard the old front end after the end of its log.
func (l *Locator) compareWithLog(ctx context.Context, node string, silence time.Duration) error {
	var lost time.Duration
	err := l.DB.Write(ctx, func(tx store.Tx) (err error) {
		lost, err = tx.HoldIfLogEndsBefore(ctx, tx.Now().Add(-silence-2*redo.Heartbeat))
		return err
	})
	if err == nil && lost > 0 {
		slog.Error("the cloud ran on after the end of the restored log, so all accounts are held", "node", node,
			"lost", (lost + 2*redo.Heartbeat).Round(time.Second), "fix", "see eucad restore --confirm --dry-run")
	}
	return err
}

// follow corrects the record of one guest. pools caches the listings of zones.
func (l *Locator) follow(
	ctx context.Context, node, id string, planned hyper.PlannedGuest, pools map[string]map[string]block.Info,
) error {
	var i cloud.Instance
	var recorded []cloud.Volume
	err := l.DB.Read(ctx, func(rx store.Rx) (err error) {
		if i, _, err = ec2.Instances.Find(ctx, rx, id); err == nil {
			recorded, err = ec2.VolumesOfInstance(ctx, rx, id)
		}
		return err
	})
	recorded = slices.DeleteFunc(recorded, func(v cloud.Volume) bool { return v.Pool != cloud.PoolNetwork })
	if err != nil || i.ID == "" || i.Ending() || i.Node == node && sameLeases(recorded, planned.Disks) {
		return err
	}
	zone := l.ClusterOf(i.Zone)
	if pools[zone] == nil {
		if pools[zone], err = l.pool(ctx, zone); identity.IsMismatch(err) || errors.Is(err, errors.ErrUnsupported) {
			return nil // its guests have no disks to keep
		} else if err != nil {
			delete(pools, zone)
			return err
		}
	}
	g, hasRoot := compareLeases(node, recorded, planned, pools[zone])
	if i.Node != node && !hasRoot { // it is a stale copy
		return nil
	}
	return l.record(ctx, id, g)
}

// record stores where a guest is. It adopts the volumes that were created for it after the restored moment.
func (l *Locator) record(ctx context.Context, id string, g ec2.LocatedGuest) error {
	l.Manager.mu.Lock()
	defer l.Manager.mu.Unlock()
	a := &adoption{m: l.Manager, keys: map[string][]byte{}, survey: &survey{}}
	var unknown []string
	err := l.DB.Read(ctx, func(rx store.Rx) error {
		for _, d := range g.Disks {
			if _, found, err := ec2.Volumes.Find(ctx, rx, d.VolumeID); err != nil {
				return err
			} else if !found {
				unknown = append(unknown, d.VolumeID)
			}
		}
		return nil
	})
	if err == nil && len(unknown) > 0 {
		a.survey, err = l.survey(ctx)
	}
	for _, volume := range unknown {
		if err == nil && a.find(volume) != nil {
			err = a.askServer(ctx, a.find(volume))
		}
	}
	if err != nil {
		return err
	}
	var refused []string
	err = l.DB.Write(ctx, func(tx store.Tx) error {
		i, _, err := ec2.Instances.Find(ctx, tx, id)
		for _, volume := range unknown {
			if o := a.find(volume); err == nil && o != nil {
				a.tx, o.Account = tx, cmp.Or(o.Account, i.AccountID)
				if err = tx.Try(ctx, func() error { _, err := a.volume(ctx, o); return err }); cloud.FaultCode(err) != "" {
					err = nil // FollowGuest names it
				}
			}
		}
		if err == nil {
			refused, err = ec2.FollowGuest(ctx, tx, i, g)
		}
		return err
	})
	if err == nil {
		slog.Info("a restored record follows its guest", "instance", id, "node", g.Node, "detached", g.Gone)
	}
	if len(refused) > 0 {
		slog.Warn("a guest has disks that its restored record cannot get; see eucad orphan list", "instance", id,
			"volumes", refused)
	}
	return err
}
