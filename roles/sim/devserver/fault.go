package devserver

import (
	"context"
	"errors"
	"path"
	"slices"
	"strconv"
	"strings"

	"eucad/roles/sim"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/autoscaling"
	"eucad/store/module/ec2"
)

// fail cuts the power of a node, of an instance's node, or of a zone with its head. The front end is informed at once
// and watches no leases: a busy or suspended laptop must not cause failures that no test asked for.
func (g *generation) fail(ctx context.Context, target string) error {
	hosts, err := g.hostsOf(ctx, target)
	if err != nil {
		return err
	}
	if hosts[0].Zone == target {
		g.StopHead(target)
	}
	rescuer := g.FrontEnd().Rescuer
	for _, h := range hosts {
		rescuer.Disown(h.Name)
		err = errors.Join(err, h.Kill(), h.Driver.RebootHost(), rescuer.Heard(ctx, h.Name, false))
	}
	return err
}

// recover undoes fail.
func (g *generation) recover(ctx context.Context, target string) error {
	hosts, err := g.hostsOf(ctx, target)
	if err != nil {
		return err
	}
	if !slices.ContainsFunc(hosts, func(h *sim.Host) bool { return h.Agent() == nil }) && strings.HasPrefix(target, "i-") {
		return cloud.Faultf("IncorrectState", "The instance %s is on a healthy node. Name the failed node, or the zone %s.",
			target, hosts[0].Zone)
	}
	if zone := hosts[0].Zone; !g.HasHead(zone) {
		g.StartHead(zone)
	}
	rescuer := g.FrontEnd().Rescuer
	for _, h := range hosts {
		h.Boot()
		rescuer.Own(h.Name)
		err = errors.Join(err, rescuer.Heard(ctx, h.Name, true))
	}
	return err
}

// hostsOf returns the hosts that a node's name, an instance's ID or a zone stands for: at least one.
func (g *generation) hostsOf(ctx context.Context, target string) (hosts []*sim.Host, err error) {
	if strings.HasPrefix(target, "i-") {
		if err := g.Read(ctx, func(ctx context.Context, rx store.Rx) error {
			i, err := activeInstance(ctx, rx, target)
			target = i.Node
			return err
		}); err != nil {
			return nil, err
		}
	}
	for _, h := range g.Hosts() {
		if h.Name == target || h.Zone == target {
			hosts = append(hosts, h)
		}
	}
	if first := g.Hosts()[0]; len(hosts) == 0 {
		return nil, cloud.Faultf("InvalidParameterValue", "There is no node or zone %q. Name a node such as %s, a zone "+
			"such as %s, or an instance.", cloud.Clip(target), first.Name, first.Zone)
	}
	return hosts, nil
}

// interrupt gives a Spot instance its two-minute notice.
func (g *generation) interrupt(ctx context.Context, id string) error {
	return g.Write(ctx, func(ctx context.Context, tx store.Tx) error {
		i, err := activeInstance(ctx, tx.Rx, id)
		if err != nil {
			return err
		}
		if !i.IsSpot() {
			return cloud.Faultf("UnsupportedOperation", "The instance %s is not a Spot instance.", id)
		}
		return ec2.Interrupt(ctx, tx, &i, cloud.CauseCapacity, "by eucad sim interrupt")
	})
}

func activeInstance(ctx context.Context, rx store.Rx, id string) (cloud.Instance, error) {
	i, ok, err := ec2.Instances.Find(ctx, rx, id)
	switch {
	case err != nil:
	case !ok:
		err = cloud.Faultf("InvalidInstanceID.NotFound", "The instance ID '%s' does not exist", cloud.Clip(id))
	case i.State != cloud.Running && i.State != cloud.Pending:
		err = cloud.Faultf("IncorrectInstanceState", "The instance %s is %s.", id, i.State)
	}
	return i, err
}

func (g *generation) checkActive(ctx context.Context, id string) error {
	return g.Read(ctx, func(ctx context.Context, rx store.Rx) error {
		_, err := activeInstance(ctx, rx, id)
		return err
	})
}

// unhealthy makes an instance fail the health checks of load balancers.
func (g *generation) unhealthy(ctx context.Context, id string) error {
	err := g.checkActive(ctx, id)
	if err == nil {
		g.SetHealthy(id, false)
	}
	return err
}

// impair makes an instance fail its instance status check.
func (g *generation) impair(ctx context.Context, id string) error {
	if err := g.checkActive(ctx, id); err != nil {
		return err
	}
	return g.SetResponsive(ctx, id, false)
}

// healthy undoes both.
func (g *generation) healthy(ctx context.Context, id string) error {
	if err := g.checkActive(ctx, id); err != nil {
		return err
	}
	g.SetHealthy(id, true)
	return g.SetResponsive(ctx, id, true)
}

// load takes an instance's ID or a group's name, a slash and a percentage.
func (g *generation) load(ctx context.Context, argument string) error {
	name, text := path.Split(argument)
	name = strings.TrimSuffix(name, "/")
	percent, err := strconv.ParseFloat(strings.TrimSuffix(text, "%"), 64)
	instance := cloud.CheckID("i", name) == nil
	switch {
	case err != nil || !(percent >= 0) || instance && percent > 100:
		return cloud.Faultf("InvalidParameterValue", "The load must be a percentage, not %q. Only a group's can exceed 100.",
			cloud.Clip(text))
	case instance:
		err = g.checkActive(ctx, name)
	default:
		err = g.Read(ctx, func(ctx context.Context, rx store.Rx) error {
			groups, err := autoscaling.Groups.All(ctx, rx)
			if err == nil && !slices.ContainsFunc(groups, func(g autoscaling.Group) bool { return g.Name == name }) {
				err = cloud.Faultf("InvalidParameterValue", "There is no instance or Auto Scaling group %q.", cloud.Clip(name))
			}
			return err
		})
	}
	if err == nil {
		g.SetLoad(name, percent)
	}
	return err
}
