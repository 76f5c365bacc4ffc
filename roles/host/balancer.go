package host

import (
	"context"
	"path/filepath"

	"eucad/api/admin"
	"eucad/net/balancer"
	"eucad/net/balancer/spool"
	"eucad/net/balancer/worker"
	netsim "eucad/net/sim"
	"eucad/roles/plan"
)

// openBalancers returns the driver of load balancer nodes that fits the host's network.
func (h *host) openBalancers(
	post func(context.Context, plan.AccessLog) error, invoke balancer.Invoker,
) (balancer.Driver, error) {
	if h.fabric == nil {
		return netsim.NewBalancers(), nil
	}
	logs, err := spool.Open(spool.Options{
		Dir: filepath.Join(h.dir, "access-logs"), MaxFile: plan.MaxAccessLog, Troubles: h.troubles,
	})
	if err != nil {
		return nil, err
	}
	return worker.New(worker.Options{
		Namespace: h.fabric.NodeNamespace, Forward: h.fabric.Forward, Forwarded: h.fabric.Forwarded,
		Idle: h.fabric.Idle, Troubles: h.troubles, Logs: logs, Invoke: invoke,
		PostLog: func(ctx context.Context, f spool.File, gzipped []byte) error {
			return post(ctx, plan.AccessLog{NodeID: f.NodeID, ID: f.ID, End: f.End, Gzip: gzipped})
		},
	})
}

// checkCgroups is only a note if they are missing, because load balancers work without them.
func checkCgroups() admin.Finding {
	if worker.HasCgroups() {
		return admin.Finding{OK: true, What: "node: cgroups limit load balancers"}
	}
	return admin.Finding{OK: true, Note: true,
		What: "node: without cgroups, a flooded load balancer can take memory and CPU time from guests",
		Fix:  "mount cgroup v2 at /sys/fs/cgroup, with the cpu, memory and pids controllers"}
}
