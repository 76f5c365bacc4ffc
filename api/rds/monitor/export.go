package monitor

import (
	"cmp"
	"context"
	"slices"
	"sync"

	"eucad/api/authz"
	"eucad/api/delivery"
	"eucad/api/policy"
	"eucad/api/rds/server/observe"
	"eucad/api/service"
	"eucad/store/cloud"
)

// maxPortions limits what is exported of one log in a minute.
const maxPortions = 8

// export sends the new lines of the logs that the instance's owner has chosen. The guest remembers what has arrived,
// so a failure may repeat lines, but skips none.
func (m *Monitor) export(ctx context.Context, i *Instance, files []observe.File) (err error) {
	for _, f := range files {
		if f.Exported < f.End && slices.Contains(i.member.LogExports, observe.LogTypes[f.Name]) {
			err = cmp.Or(err, m.exportFile(ctx, i, observe.Position{Name: f.Name, Offset: f.Exported}))
		}
	}
	return err
}

func (m *Monitor) exportFile(ctx context.Context, i *Instance, at observe.Position) error {
	group := "/aws/rds/instance/" + i.member.Name
	if c := i.database.Cluster; c != nil {
		group = "/aws/rds/cluster/" + c.Name
	}
	group += "/" + observe.LogTypes[at.Name]
	asRole := m.asLinkedRole(ctx, i.database.AccountID)
	for range maxPortions {
		p, err := i.Read(ctx, observe.Read{Position: at, Lines: maxLines})
		if err != nil {
			return err
		}
		if _, err := delivery.PutLogEvents(asRole, m.Client, group, events(p.Data, i.member.Name, m.DB.Now())); err != nil {
			return err
		}
		at.Offset = p.Next
		if _, err := ask[struct{}](ctx, i, observe.ExportedPath, at, maxList); err != nil || !p.More {
			return err
		}
	}
	return nil
}

// linkedPolicy is the part of AmazonRDSServiceRolePolicy that concerns logs.
var linkedPolicy = sync.OnceValue(func() *policy.Policy {
	p, _ := policy.Parse(`{"Version": "2012-10-17", "Statement": {"Effect": "Allow",
		"Action": ["logs:CreateLogGroup", "logs:CreateLogStream", "logs:PutLogEvents"],
		"Resource": "arn:aws:logs:*:*:log-group:/aws/rds/*"}}`) // the tests export logs
	return p
})

// asLinkedRole acts as RDS's service-linked role, which need not exist in IAM.
func (m *Monitor) asLinkedRole(ctx context.Context, account string) context.Context {
	const name = "AWSServiceRoleForRDS"
	now := m.DB.Now()
	role := &cloud.Principal{Type: cloud.AssumedRole, Account: account, Name: name,
		ARN:     "arn:aws:iam::" + account + ":role/aws-service-role/rds.amazonaws.com/" + name,
		Session: &cloud.Session{Name: "rds", Issued: now}}
	id := &authz.Identity{Account: account, Principal: role, Names: policy.Identity{ARN: role.ARN},
		Policies: []authz.Source{{Name: "AmazonRDSServiceRolePolicy", Policy: linkedPolicy()}}}
	return service.As(ctx, account, authz.NewCaller(id, "rds", authz.InternalKeys(m.Site.Region, now)))
}
