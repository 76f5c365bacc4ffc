package rds

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"eucad/api/cloudformation/resource"
)

// maxWait allows for the log of a large database, which a restore or a replica has to replay.
const maxWait = 4 * time.Hour

// busy are the statuses that end by themselves.
var busy = []string{"backing-up", "creating", "failing-over", "modifying", "rebooting", "starting", "stopping",
	"upgrading"}

// A database says in what instances and clusters differ.
type database struct {
	noun, arnKind string // "DBInstance" and "db"
	status        string // the description's member
	groups, group string // the properties with the security groups and the parameter group

	// fixed are the properties that only a creation takes, and mutable those that ModifyNOUN takes too.
	fixed, mutable string

	// members has the inputs' names for properties, and reported the description's paths, where they differ.
	members, reported names
}

func (d *database) id() string { return d.noun + "Identifier" }

// resourceType completes a type, whose Create and Update have only their Do.
func (d *database) resourceType(t resource.Type) *resource.Type {
	t.Name, t.MaxName, t.AdaptName, t.Tags, t.Password = d.id(), 63, identifier, tagging(d.arnKind), password
	t.Create.Coded += " " + d.id() + " " + d.fixed + " " + d.mutable
	t.Update.Coded += " " + d.mutable
	t.Read, t.Item = operation{Action: api + "Describe" + d.noun + "s", ID: d.id()}, d.noun+"s.0"
	t.Delete = operation{Coded: "DeleteAutomatedBackups", Do: func(ctx context.Context, s *step) error {
		return d.delete(ctx, s, values{"SkipFinalSnapshot": true})
	}}
	t.Snapshot, t.AwaitDeletion = d.deleteWithSnapshot, true
	t.Actual = func(_ context.Context, s *step, item values) error {
		d.toProperties(s.New, item)
		return nil
	}
	t.Attributes["MasterUserSecret.SecretArn"] = "MasterUserSecret.SecretArn"
	t.Refused += " AssociatedRoles DBSystemId Domain DomainIAMRoleName EnableIAMDatabaseAuthentication " +
		"MasterUserAuthenticationType=password NetworkType=IPV4 SourceRegion"
	t.NoEffect += " MasterUserSecret.SecretArn"
	return &t
}

func (d *database) describe(ctx context.Context, s *step, id string) (values, error) {
	out, err := s.Read(ctx, api+"Describe"+d.noun+"s", values{d.id(): id})
	return out.Map(d.noun + "s.0"), err
}

// idle describes a database once it is not busy.
func (d *database) idle(ctx context.Context, s *step, id string) (values, error) {
	item, err := d.describe(ctx, s, id)
	status, deadline := item.String(d.status), s.Started.Add(maxWait)
	switch {
	case err != nil || !slices.Contains(busy, status):
		return item, err
	case s.Now.Before(deadline):
		return nil, resource.WaitUntil(deadline, id+" is "+status)
	}
	return nil, resource.Failf("The database %s is still %s after %v.", id, status, maxWait)
}

// available describes the step's database after a change, and fails if that has left it unusable.
func (d *database) available(ctx context.Context, s *step) (values, error) {
	item, err := d.idle(ctx, s, s.ID)
	if status := item.String(d.status); err == nil && status != "available" && status != "stopped" {
		why := cmp.Or(item.String("StatusInfos.0.Message"), "Its events in RDS say why.")
		return nil, resource.Failf("The database %s has the status %s. %s", s.ID, status, why)
	}
	return item, err
}

// property returns a value for the API, or nil. Templates often pass "" for what they do not need.
func property(p values, path string) any {
	if value := p.Get(path); value != "" {
		return value
	}
	return nil
}

// create makes a call that creates a database. What that call does not take, a modification sets afterwards.
func (d *database) create(ctx context.Context, s *step, action string, in values) error {
	in["Tags"] = s.Tags(&resource.Tagging{})
	input, later := s.Client.InputType(api+action), []string{}
	for path := range strings.FieldsSeq(d.fixed + " " + d.mutable) {
		value, member := property(s.New, path), cmp.Or(d.members[path], path)
		top, _, _ := strings.Cut(member, ".")
		if _, takes := resource.Member(input, top); takes {
			in.Set(member, value)
		} else if value != nil && slices.Contains(strings.Fields(d.mutable), path) {
			later = append(later, path)
		}
	}
	out, err := s.Write(ctx, api+action, in)
	if err != nil {
		return err
	}
	s.ID = out.String(d.noun + "." + d.id())
	changes, err := resource.Remember(s, "changes", func() (values, error) {
		item, err := d.available(ctx, s)
		if err != nil {
			return nil, err
		}
		if s.New.Bool("StorageEncrypted") && !item.Bool("StorageEncrypted") && !d.isMember(item) {
			return nil, resource.Failf("StorageEncrypted is true, but the source of %s is not encrypted.", s.ID)
		}
		if _, takes := resource.Member(input, "KmsKeyId"); !takes && !d.isMember(item) {
			if err := checkKey(ctx, s, item.String("KmsKeyId")); err != nil {
				return nil, err
			}
		}
		actual := maps.Clone(item)
		d.toProperties(s.New, actual)
		return d.changes(ctx, s, item, slices.DeleteFunc(later, func(path string) bool {
			return resource.Equal(s.New.Get(path), actual.Get(path))
		}))
	})
	if err != nil {
		return err
	}
	return d.modify(ctx, s, changes, true)
}

// checkKey fails if a template names another key than the one that a restored database has inherited.
func checkKey(ctx context.Context, s *step, inherited string) error {
	key := s.New.String("KmsKeyId")
	if key == "" || key == inherited {
		return nil
	}
	out, err := s.Read(ctx, "kms:DescribeKey", values{"KeyId": key})
	if err == nil && out.String("KeyMetadata.Arn") != inherited {
		return resource.Failf("KmsKeyId is %s, but a restored database keeps the encryption of its source. Remove the "+
			"property, or name the source's key.", key)
	}
	return err
}

// delete accepts a database that is being deleted already.
func (d *database) delete(ctx context.Context, s *step, in values) error {
	item, err := d.describe(ctx, s, s.ID)
	if err != nil || item.String(d.status) == "deleting" {
		return err
	}
	in[d.id()] = s.ID
	in.Set("DeleteAutomatedBackups", s.New["DeleteAutomatedBackups"])
	return s.Do(ctx, api+"Delete"+d.noun, in)
}

// deleteWithSnapshot also deletes, because only a final snapshot has the last commit. It asks RDS whether the database
// has data of its own, since a replica may have been promoted without the stack.
func (d *database) deleteWithSnapshot(ctx context.Context, s *step) error {
	name, err := resource.Remember(s, "name", func() (string, error) {
		item, err := d.idle(ctx, s, s.ID)
		if item.Has(replicaSource) || d.isMember(item) {
			return "", err
		}
		// Each attempt needs another name, because a snapshot that has failed keeps its own.
		return identifier(fmt.Sprintf("%.100s-snapshot-%.100s-%.12s", s.StackName, s.LogicalID, rand.Text()), nil), err
	})
	if err != nil || name == "" {
		return err
	}
	err = s.Once("call", func() error { return d.delete(ctx, s, values{"FinalDBSnapshotIdentifier": name}) })
	if err != nil && strings.Contains(resource.Describe(err), "has no data yet") {
		s.Report("Deleting the database without a snapshot, because it has not been restored yet")
		return nil
	} else if err != nil {
		return err
	}
	s.Report("Deleting the database with the final snapshot %s", name)
	// The deletion without a snapshot follows, and must find nothing.
	item, err := d.describe(ctx, s, s.ID)
	switch deadline := s.Started.Add(maxWait); {
	case err != nil:
		return err
	case item.String(d.status) != "deleting":
		return resource.Failf("The final snapshot of %s has failed, so the database stays. Its events in RDS say why.", s.ID)
	case s.Now.Before(deadline):
		return resource.WaitUntil(deadline, s.ID+" is being deleted")
	}
	return resource.Failf("The final snapshot of %s is not complete after %v.", s.ID, maxWait)
}

// isMember reports whether properties or a description are those of an instance in a cluster.
func (d *database) isMember(v values) bool { return d.id() != clusterID && v.String(clusterID) != "" }

// toProperties gives a description the names and spellings of p, and removes what cannot be compared.
func (d *database) toProperties(p, item values) {
	maps.Copy(item, item.Map("PendingModifiedValues"))
	for name, path := range d.reported {
		item[name] = item.Get(path)
	}
	item[d.groups] = column(item, "VpcSecurityGroups", "VpcSecurityGroupId")
	item[logExports], item["ManageMasterUserPassword"] = item["EnabledCloudwatchLogsExports"], item.Has("MasterUserSecret")
	ignoreCase(p, item, d.id()+" "+d.group+" "+clusterID+" DBSubnetGroupName Engine NetworkType OptionGroupName "+
		"PreferredMaintenanceWindow StorageType")
	if strings.HasPrefix(item.String("EngineVersion"), p.String("EngineVersion")+".") {
		item["EngineVersion"] = p["EngineVersion"]
	}
	if p.Has("MaxAllocatedStorage") && item.Int("AllocatedStorage", 0) > p.Int("AllocatedStorage", 0) {
		delete(item, "AllocatedStorage") // it has grown as it should
	}
	ignored := "KmsKeyId MasterUserSecret PerformanceInsightsKMSKeyId AvailabilityZones " + password // such as aliases
	if d.isMember(item) {
		ignored += " " + clusterSettings
	} else if item.Bool("MultiAZ") {
		ignored += " AvailabilityZone"
	}
	if !p.Bool("StorageEncrypted") {
		ignored += " StorageEncrypted" // a source may override it
	}
	for name := range strings.FieldsSeq(ignored) {
		delete(item, name)
	}
	for name, value := range p {
		if value == "" {
			delete(item, name)
		}
	}
}

// checkEngine refuses an engine before the stack has created anything.
func checkEngine(p values, served string) []resource.Problem {
	return p.Explain("Engine", func(engine string) string {
		if slices.Contains(strings.Fields(served), strings.ToLower(engine)) {
			return ""
		}
		return "Use one of " + strings.ReplaceAll(served, " ", ", ")
	})
}

// differs reports whether a property has two different values. Leaving one out changes nothing.
func differs(name string, old, next values) bool {
	return old.String(name) != "" && next.String(name) != "" && !strings.EqualFold(old.String(name), next.String(name))
}
