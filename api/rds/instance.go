package rds

import (
	"cmp"
	"context"
	"slices"
	"strconv"

	"eucad/api/authz"
	"eucad/api/query"
	"eucad/api/rds/wire"
	"eucad/store"
	"eucad/store/module/rds"
)

func (s *server) createInstance(
	ctx context.Context, tx store.Tx, in *wire.CreateDBInstanceInput,
) (*wire.CreateDBInstanceOutput, error) {
	var out wire.CreateDBInstanceOutput
	var err error
	r := requestOf(in)
	if cluster := query.Val(in.DBClusterIdentifier); cluster != "" {
		out.DBInstance, err = s.addToCluster(ctx, tx, cluster, *in.DBInstanceIdentifier, r)
		return &out, err
	}
	d := s.newDatabase(ctx, tx.Rx, rds.TypeInstance, rds.Data{Engine: query.Val(r.Engine)})
	out.DBInstance, err = s.addInstance(ctx, tx, d, rds.Member{}, *in.DBInstanceIdentifier, r, func() error {
		if isAurora(d.Engine) && checkEngine(d.Engine) == nil {
			return conflicting("An instance of %s belongs to a cluster. Call CreateDBCluster, and then specify "+
				"DBClusterIdentifier.", d.Engine)
		}
		return s.initialize(ctx, tx, d, r)
	})
	return &out, err
}

// initialize describes the data of a new, empty database.
func (s *server) initialize(ctx context.Context, tx store.Tx, d *rds.Database, r *request) error {
	return cmp.Or(r.refuseUnserved(), s.chooseVersion(ctx, tx.Rx, &d.Data, query.Val(r.EngineVersion)),
		setNames(&d.Data, r), s.setKey(ctx, tx, d, r))
}

// newKeys returns the condition keys of a new cluster, or with m of a new instance.
func newKeys(d *rds.Database, m *rds.Member, r *request) authz.Keys {
	keys := r.keys()
	keys.Add("rds:StorageEncrypted", strconv.FormatBool(d.KMSKey != "" || query.Val(r.StorageEncrypted)))
	return slices.Concat(keys, databaseKeys(d, m))
}

// addInstance adds a member with m's defaults to a database, and stores it. It calls prepare once that is authorized.
func (s *server) addInstance(
	ctx context.Context, tx store.Tx, d *rds.Database, m rds.Member, name string, r *request, prepare func() error,
) (*wire.DBInstance, error) {
	target := s.refer(ctx, rds.TypeInstance, name)
	r.creates, r.ApplyImmediately, r.DBInstanceClass = true, new(true), cmp.Or(r.DBInstanceClass, new(m.Class.Class))
	tags, err := s.admit(ctx, tx.Rx, target, r.Tags, newKeys(d, &m, r))
	if err != nil {
		return nil, err
	}
	if err := prepare(); err != nil {
		return nil, err
	}
	m.ID, m.Name, m.Created, m.Status = rds.NewResourceID(rds.TypeInstance), target.name, tx.Now(), rds.Creating
	m.Class, m.AutoUpgrade, m.Tier = rds.Class{}, true, 1
	if d.Cluster == nil && len(d.Members) == 0 {
		m.ID = d.ID
	}
	d.Members = append(d.Members, m)
	added := d.Member(m.ID)
	if err := s.configure(ctx, tx, d, added, r); err != nil {
		return nil, err
	}
	added.TakeParameters()
	if err := s.saveNew(ctx, tx, d, target, tags); err != nil {
		return nil, err
	}
	return s.describeInstance(ctx, tx.Rx, d, added)
}

func (s *server) modifyInstance(
	ctx context.Context, tx store.Tx, in *wire.ModifyDBInstanceInput,
) (*wire.ModifyDBInstanceOutput, error) {
	r := requestOf(in)
	d, m, err := s.openInstance(ctx, tx.Rx, *in.DBInstanceIdentifier, r.keys())
	switch {
	case err != nil:
		return nil, err
	case isDeleting(d, m) || d.Stopped:
		return nil, instanceUnavailable(m)
	}
	err = s.rename(ctx, tx.Rx, rds.TypeInstance, &m.Name, &m.Status, in.NewDBInstanceIdentifier,
		r.keys(), databaseKeys(d, m))
	if err != nil {
		return nil, err
	}
	if err := s.configure(ctx, tx, d, m, r); err != nil {
		return nil, err
	}
	out, err := s.saveInstance(ctx, tx, d, m)
	return &wire.ModifyDBInstanceOutput{DBInstance: out}, err
}

// rename gives an instance or a cluster another name, if the caller may modify one of that name.
func (s *server) rename(
	ctx context.Context, rx store.Rx, resourceType string, name *string, status *rds.Status, to *string,
	keys ...authz.Keys,
) error {
	target := s.refer(ctx, resourceType, cmp.Or(query.Val(to), *name))
	if target.name == *name {
		return nil
	}
	row, err := s.find(ctx, rx, s.refer(ctx, resourceType, *name))
	if err != nil {
		return err
	}
	*name = target.name
	begin(status, rds.Modifying)
	return cmp.Or(authorize(ctx, target.arn, append(keys, resourceTagKeys(resourceType, *tagsOf(row)))...),
		s.checkFree(ctx, rx, target))
}

// saveInstance stores a change, and describes the instance.
func (s *server) saveInstance(
	ctx context.Context, tx store.Tx, d *rds.Database, m *rds.Member,
) (*wire.DBInstance, error) {
	if err := save(ctx, tx, d); err != nil {
		return nil, err
	}
	return s.describeInstance(ctx, tx.Rx, d, m)
}

func (s *server) deleteInstance(
	ctx context.Context, tx store.Tx, in *wire.DeleteDBInstanceInput,
) (*wire.DeleteDBInstanceOutput, error) {
	d, m, err := s.openInstance(ctx, tx.Rx, *in.DBInstanceIdentifier)
	switch {
	case err != nil:
		return nil, err
	case isDeleting(d, m):
		return nil, instanceState("Instance %s is already being deleted.", m.Name)
	case m.Protected:
		return nil, conflicting("Cannot delete protected DB Instance, please disable deletion protection and try again.")
	case ownsData(d, m):
		err = cmp.Or(s.deleteDatabase(ctx, tx, d, in.SkipFinalSnapshot, in.FinalDBSnapshotIdentifier,
			in.DeleteAutomatedBackups), promoteAll(ctx, tx, d))
		m = d.Member(d.ID)
	case query.Val(in.FinalDBSnapshotIdentifier) != "":
		return nil, conflicting("FinalDBSnapshotIdentifier can not be specified when deleting a read replica or a " +
			"cluster's instance.")
	default:
		m.Deleting = true
	}
	if err != nil {
		return nil, err
	}
	m.Status, m.Pending = rds.Deleting, rds.Pending{}
	out, err := s.saveInstance(ctx, tx, d, m)
	return &wire.DeleteDBInstanceOutput{DBInstance: out}, err
}

// deleteDatabase marks a cluster, or an instance with its data, for deletion.
func (s *server) deleteDatabase(
	ctx context.Context, tx store.Tx, d *rds.Database, skip *bool, final *string, deleteBackups *bool,
) error {
	switch name := query.Val(final); {
	case query.Val(skip) && name != "":
		return conflicting("FinalDBSnapshotIdentifier can not be specified when SkipFinalSnapshot is true.")
	case query.Val(skip):
	case name == "":
		return conflicting("FinalDBSnapshotIdentifier is required unless SkipFinalSnapshot is specified.")
	default:
		if _, err := s.addSnapshot(ctx, tx, d, d.Identifier(), name, rds.Final, nil); err != nil {
			return err
		}
	}
	d.Deleting, d.KeepBackups = true, !*cmp.Or(deleteBackups, new(true)) && d.RetentionDays > 0
	return nil
}
