package autoscaling

import (
	"context"
	"uuid"

	"eucad/api/autoscaling/decide"
	"eucad/store/cloud"
	asg "eucad/store/module/autoscaling"
	"eucad/store/module/ec2"
)

// startHalted starts the members that were stopped with their account. Replacing them would delete their volumes.
func (p *pass) startHalted(ctx context.Context) error {
	halted := p.Select(func(m *member) bool {
		return asg.Halted(m.Instance) && m.Instance.State == cloud.Stopped && m.Instance.Imaging == "" && !m.Gone() &&
			!p.BackingOff(m.StartBackoff)
	})
	return each(halted, func(m *member) error {
		a := asg.Activity{ID: uuid.New().String(), Started: p.Now, Description: "Starting EC2 instance: " + m.ID,
			Cause: asg.Cause(p.Now, "the account was no longer suspended"), Ended: p.Now, Status: decide.Successful,
			AccountID: m.AccountID, Group: m.Group, GroupName: p.Group.Name}
		err := p.tx.Try(ctx, func() error { return p.start(ctx, m) })
		if fault := faultOf(err); fault != nil {
			a.Status, a.Message = decide.Failed, fault.Msg+p.backOff(&m.StartBackoff)
		} else if err != nil {
			return err
		}
		return asg.Activities.Add(ctx, p.tx, a)
	})
}

// start needs the group's authority, but not its launch template, which may be gone.
func (p *pass) start(ctx context.Context, m *member) error {
	b, err := decodeBlueprint(*activeBlueprint(p.Group))
	if err == nil {
		ctx, err = p.ec2.ActFor(ctx, p.tx.Rx, m.AccountID, b.Approval.Origin)
	}
	if err != nil {
		return err
	}
	i := *m.Instance
	if err := p.instances.Start(ctx, p.tx, &i, "by its group, after a suspension"); err != nil {
		return err
	}
	if err := ec2.Instances.Put(ctx, p.tx, i); err != nil {
		return err
	}
	m.Instance = &i
	return nil
}
