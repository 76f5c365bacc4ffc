// Package sim is a whole cloud in one process, on simulated machines: a product
// (eucad --role all --hypervisor sim) and what tests and research play with.
//
// A Cloud is one front end, which may be stopped and started on its store, a
// head in each zone, which may be started anew, and hosts, whose machines outlive
// their agents. Front end, heads, agents and plans are those of the product. What
// is pretended is the hardware (hyper/sim, net/sim) and what is between the hosts:
// links, which can be cut.
package sim

import (
	"context"
	"errors"
	"fmt"

	"eucad/roles/config"
	"eucad/roles/frontend/database"
	"eucad/roles/node/lend"
	"eucad/store/base/clock"
	"eucad/store/cloud"
)

// Each node of Run is a large server.
var large = cloud.Capacity{CPUs: 4096, MemoryMiB: 16 << 20, DiskGiB: 1 << 20}

// Run plays a cloud whose links hold, until ctx ends. It needs no root and no libvirt.
func Run(ctx context.Context, c config.Config) (err error) {
	zs, err := Zones(c.Region, c.Sim.Zones)
	if err != nil {
		return err
	}
	o := Options{Config: c, Zones: zs, Listen: true}
	if c.Sim.Speed != 0 && c.Sim.Speed != 1 {
		o.Clock = clock.Scaled(clock.System, c.Sim.Speed)
	}
	cl := New(o)
	var hosts []HostOptions
	for _, z := range zs {
		for n := range c.Sim.Nodes {
			row := Node(fmt.Sprintf("sim-%s-%d", z, n+1), z, large, c.Overcommit, c.PCIDevices...)
			h := HostOptions{Node: row}
			if err := h.SetCPU(c.Sim.CPUs, n, c.Sharing.CPUModel); err != nil {
				return err
			}
			hosts = append(hosts, h)
		}
	}
	if len(hosts) > 0 { // one state directory has room for one workstation
		hosts[0].Lend = &lend.Options{Rule: c.Lend, Dir: c.Dir}
	}
	if _, err := cl.AddHosts(ctx, hosts...); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, cl.Close()) }()
	for {
		// Simulated machines live in this process, so only the front end restarts after a migration.
		if err := cl.runFrontEnd(ctx); !errors.Is(err, config.ErrRestart) || ctx.Err() != nil {
			return err
		}
		if err := cl.FollowMigration(ctx); err != nil {
			return err
		}
	}
}

func (c *Cloud) runFrontEnd(ctx context.Context) error {
	if c.opt.Config.Database != "" {
		return c.lead(ctx)
	}
	if err := c.Start(ctx); err != nil {
		return err
	}
	return c.Wait(ctx)
}

// FollowMigration stops the front end, and has its next start use the database that the state directory then names.
func (c *Cloud) FollowMigration(ctx context.Context) error {
	if err := c.Stop(); err != nil && !errors.Is(err, config.ErrRestart) {
		return err
	}
	cfg := config.Config{Dir: c.opt.Config.Dir}
	err := database.Prepare(ctx, &cfg)
	c.opt.Config.Database, c.opt.Config.DatabasePasswordFile = cfg.Database, cfg.DatabasePasswordFile
	return err
}

// Zones returns the names of n zones: "us-east-1a", "us-east-1b", ….
func Zones(region string, n int) ([]string, error) {
	const most = 16 // subnets of a default VPC
	if n < 1 || n > most {
		return nil, errors.New("a simulated cloud must have 1 to 16 zones")
	}
	var out []string
	for i := range n {
		out = append(out, region+string(rune('a'+i)))
	}
	return out, nil
}
