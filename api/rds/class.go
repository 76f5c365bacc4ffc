package rds

import (
	"context"
	"errors"
	"math"
	"strconv"
	"strings"

	"eucad/api/protocol"
	"eucad/api/rds/control"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/rds"
)

const serverless = "db.serverless"

// burstable are the vCPUs and GiB of the sizes of db.t3 and db.t4g.
var burstable = map[string][2]int{"micro": {2, 1}, "small": {2, 2}, "medium": {2, 4}, "large": {2, 8},
	"xlarge": {4, 16}, "2xlarge": {8, 32}}

// memoryPerCPU has the GiB of the other classes, by their first letter.
var memoryPerCPU = map[byte]int{'m': 4, 'r': 8, 'x': 16}

// parseClass returns the size of a class. Its generation and processor make no difference.
func parseClass(name string, c *rds.Cluster) (rds.Class, error) {
	if name == serverless {
		return serverlessClass(c)
	}
	_, size, _ := strings.CutLast(name, ".")
	var cpus, gib int
	switch {
	case protocol.Matches(`db\.t(2|3|4g)\.\w+`, name):
		cpus, gib = burstable[size][0], burstable[size][1]
	case protocol.Matches(`db\.[mrx][2-9][a-z]{0,4}\.(large|(2|4|8|12|16|24|32|48)?xlarge)`, name):
		times, _ := strconv.Atoi(strings.TrimSuffix(size, "xlarge"))
		if cpus = 4 * max(times, 1); size == "large" {
			cpus = 2
		}
		gib = cpus * memoryPerCPU[name[len("db.")]]
	}
	if cpus == 0 {
		return rds.Class{}, invalid("Invalid DB Instance class: %s. Choose one from DescribeOrderableDBInstanceOptions.",
			cloud.Clip(name))
	}
	return rds.Class{Class: name, CPUs: cpus, MemoryMiB: gib << 10}, nil
}

// serverlessClass has the cluster's minimum capacity, but at least 1 ACU, which is 2 GiB and a quarter of a vCPU.
// The maximum is a ceiling that configurations set far above their needs.
func serverlessClass(c *rds.Cluster) (rds.Class, error) {
	if c == nil || c.MaxACU == 0 {
		return rds.Class{}, clusterState("Set the Serverless v2 scaling configuration on the parent DB cluster before " +
			"creating a Serverless v2 DB instance.")
	}
	units := max(c.MinACU, 1)
	return rds.Class{Class: serverless, CPUs: int(math.Ceil(units / 4)), MemoryMiB: int(units * 2048)}, nil
}

// checkCapacity refuses a class for which no node in the subnets has room now.
func checkCapacity(ctx context.Context, rx store.Rx, d *rds.Database, c rds.Class, subnets []string) error {
	err := control.Fits(ctx, rx, d, c, subnets)
	if f, ok := errors.AsType[*cloud.Fault](err); ok {
		return cloud.Faultf("InsufficientDBInstanceCapacity", "No host has room for a %s, with %d vCPUs and %d MiB of "+
			"memory. Choose a smaller class, or ask the operator for capacity. %s", c.Class, c.CPUs, c.MemoryMiB, f.Msg)
	}
	return err
}
