package orphan

import (
	"cmp"
	"context"
	"strings"

	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
	"eucad/store/module/rds"
)

// describeService names the tenant and the database of what a companion has owned.
func (s *survey) describeService(o *orphan) {
	tenant := s.records.Accounts[o.Account].Tenant
	if tenant == "" {
		return
	}
	name := "a service"
	if o.instance.Service != nil {
		name = cmp.Or(o.instance.Service.Resource, name)
	}
	for _, t := range s.records.Tags[o.ID] {
		if t.Key == "Name" {
			name = t.Value
		}
	}
	owner := cmp.Or(s.records.Accounts[tenant].Name, tenant)
	o.Details = strings.TrimSuffix("for "+name+" of "+owner+"; "+o.Details, "; ")
}

// companion returns a tenant's current one, which replaces one that is newer than the backup.
func (a *adoption) companion(ctx context.Context, tenantID string) (string, error) {
	if _, err := a.account(ctx, tenantID); err != nil {
		return "", err
	}
	tenant, _, err := store.Accounts.Find(ctx, a.tx, tenantID)
	if err != nil {
		return "", err
	}
	companion, err := ec2.EnsureCompanion(ctx, a.tx, &tenant, a.m.Zones())
	return companion.ID, err
}

// offerVolume says what to do with a database's volume, which its tenant does not see.
func (a *adoption) offerVolume(ctx context.Context, v *cloud.Volume) error {
	if v.Service == "" {
		return nil
	}
	if _, err := rds.ContentOf(ctx, a.tx.Rx, v.AccountID, v.ID); cloud.FaultCode(err) != "" {
		return refuse("%s is a replica's volume. Remove it, and adopt that of its primary.", v.ID)
	} else if err != nil {
		return err
	}
	a.out.say("it is a database's volume; give it to its owner with: eucad rds recover %s", v.ID)
	return nil
}

// recoverSnapshot gives a database's snapshot to its tenant.
func (a *adoption) recoverSnapshot(ctx context.Context, id string) error {
	disk, _, err := ec2.Snapshots.Find(ctx, a.tx, id)
	if err != nil {
		return err
	}
	content, err := rds.ContentOf(ctx, a.tx.Rx, disk.AccountID, id, disk.VolumeID)
	if err != nil {
		return err
	}
	s, err := rds.Recover(ctx, a.tx, id, content)
	a.out.say("its owner has it as %s", s.ARN)
	return err
}
