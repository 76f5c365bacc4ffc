package ec2

import (
	"context"

	"eucad/store"
	"eucad/store/cloud"
)

// FlowLogs have traffic written down.
var FlowLogs = store.NewTable(
	store.Noun{Kind: KindFlowLog, Prefixes: []string{"fl"}, Describe: "DescribeFlowLogs",
		Uses: []store.Use{takesOne(cloud.QuotaFlowLogs)}},
	func(l *cloud.FlowLog) (id, account string) { return l.ID, l.AccountID },
	column("vpc_id", func(l *cloud.FlowLog) any { return l.VpcID }))

var flowLogsOfVpc = FlowLogs.Where("vpc_id = ?")

// FlowLogsOfVpc returns those of a VPC, and of what is in it.
func FlowLogsOfVpc(ctx context.Context, rx store.Rx, vpc string) ([]cloud.FlowLog, error) {
	return FlowLogs.Query(ctx, rx, flowLogsOfVpc, vpc)
}

// endFlowLogs deletes the logs of an interface, a subnet or a VPC, which goes.
func endFlowLogs(ctx context.Context, tx store.Tx, vpc, resource string) error {
	all, err := FlowLogsOfVpc(ctx, tx.Rx, vpc)
	for _, l := range all {
		if l.Resource == resource {
			if err := FlowLogs.Delete(ctx, tx, l); err != nil {
				return err
			}
		}
	}
	return err
}
