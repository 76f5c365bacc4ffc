package monitor

import (
	"time"

	"eucad/api/rds/server/observe"
	"eucad/store/module/series"
)

// maxValue keeps the sums of a guest's numbers finite.
const maxValue = 1e18

func (m *Monitor) record(i *Instance, s *observe.Sample, at time.Time) {
	sets := [][]series.Dimension{{{Name: "DBInstanceIdentifier", Value: i.member.Name}}}
	if c := i.database.Cluster; c != nil {
		cluster, role := series.Dimension{Name: "DBClusterIdentifier", Value: c.Name}, "READER"
		if i.primary {
			role = "WRITER"
		}
		sets = append(sets, []series.Dimension{cluster}, []series.Dimension{cluster, {Name: "Role", Value: role}})
	}
	put := func(name, unit string, value float64) {
		for _, dimensions := range sets {
			m.Series.Record(series.Key{Account: i.database.AccountID, Namespace: "AWS/RDS", Name: name,
				Dimensions: dimensions}, unit, at, series.Value(value))
		}
	}
	add := func(name, unit string, value float64) { put(name, unit, min(max(value, 0), maxValue)) }
	add("CPUUtilization", "Percent", min(s.CPU, 100))
	add("DatabaseConnections", "Count", float64(s.Connections))
	add("FreeableMemory", "Bytes", s.FreeMemory)
	add("SwapUsage", "Bytes", s.UsedSwap)
	add("FreeStorageSpace", "Bytes", s.FreeDisk)
	add("ReadIOPS", "Count/Second", s.Read.Ops)
	add("ReadThroughput", "Bytes/Second", s.Read.Bytes)
	add("ReadLatency", "Seconds", s.Read.Latency)
	add("WriteIOPS", "Count/Second", s.Write.Ops)
	add("WriteThroughput", "Bytes/Second", s.Write.Bytes)
	add("WriteLatency", "Seconds", s.Write.Latency)
	add("DiskQueueDepth", "Count", s.Queue)
	add("NetworkReceiveThroughput", "Bytes/Second", s.Received)
	add("NetworkTransmitThroughput", "Bytes/Second", s.Sent)
	if s.UsedTransactionIDs > 0 {
		add("MaximumUsedTransactionIDs", "Count", float64(s.UsedTransactionIDs))
	}
	switch inCluster := i.database.Cluster != nil; {
	case inCluster:
		add("FreeLocalStorage", "Bytes", s.FreeDisk)
		if i.primary {
			add("VolumeBytesUsed", "Bytes", s.UsedDisk)
		} else if s.Streaming {
			add("AuroraReplicaLag", "Milliseconds", s.Lag.Seconds()*1000)
		}
	case i.primary:
	case s.Streaming:
		add("ReplicaLag", "Seconds", s.Lag.Seconds())
	default:
		put("ReplicaLag", "Seconds", -1) // as AWS does while replication is not active
	}
}
