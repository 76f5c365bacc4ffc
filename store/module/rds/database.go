package rds

import (
	"cmp"
	"context"
	"crypto/rand"
	"slices"
	"time"

	"eucad/store"
	"eucad/store/cloud/usage"
)

// Data describes the contents of a database or a snapshot.
type Data struct {
	Engine    string // as in the API: "postgres", "aurora-mysql"
	Pack      string // "postgres17", "mysql8.0"
	Requested string `json:",omitempty"` // the EngineVersion that its owner has asked for
	Running   string // the newest version of Pack that has started on the data, or is about to

	MasterUser string
	Name       string `json:"DBName,omitempty"` // of the first database in the engine; Snapshot has its own Name
	Password   []byte `json:",omitempty"`       // sealed, and only until the engine has it; see SetPassword

	KMSKey string `json:",omitempty"` // an ARN; "" without encryption
}

// A Database is described in the package's comment. Actions write its first part, and the controller the second.
type Database struct {
	ID, AccountID, Region string
	Domain                string // of its endpoints: "c9akciq32xyz.us-east-1.rds.amazonaws.com"
	Created               time.Time
	Data

	Cluster *Cluster `json:",omitempty"`
	Members []Member // without a Cluster, the first is the source of the others
	Source  *Source  `json:",omitempty"` // until it is restored

	Secret        *Secret `json:",omitempty"`
	RetentionDays int
	BackupWindow  Window
	Maintenance   Window
	CopyTags      bool `json:",omitempty"`

	Stopped   bool `json:",omitempty"` // by its owner
	Suspended bool `json:",omitempty"` // stopped with its account
	Upgrade   bool `json:",omitempty"` // apply newer packs now; the controller clears it

	// FailOver asks for a planned failover to the member with this resource ID, or to AnyMember. The controller clears it.
	FailOver string `json:",omitempty"`

	// Deleting removes all members and the cluster. The row stays, with Deleted set, for as long as it has backups.
	Deleting    bool      `json:",omitempty"`
	KeepBackups bool      `json:",omitempty"` // until their retention ends
	Deleted     time.Time `json:",omitzero"`
	FormerName  string    `json:",omitempty"` // of a deleted one

	Due     bool   `json:",omitempty"` // the controller has yet to look at a change
	Version uint64 // orders the states that guests receive

	Unsynced time.Time `json:",omitzero"` // since when it runs without a standby that it should have; Put sets it

	Replication
	Initialized   bool      `json:",omitempty"` // its engine has served clients
	Log           Log       `json:",omitzero"`
	Outdated      string    `json:",omitempty"` // the version of the newer packs that it waits for
	BeforeUpgrade string    `json:",omitempty"` // the snapshot that Upgrade waits for
	Maintained    time.Time `json:",omitzero"`  // the start of the last window that was used
}

// AnyMember is a value of Database.FailOver.
const AnyMember = "*"

// A Cluster is the part of a Database that Aurora's API has. Actions copy its Settings to each member.
type Cluster struct {
	Name   string
	Status Status
	Settings

	Zones     []string `json:",omitempty"` // as its owner has listed them
	Protected bool     `json:",omitempty"`
	MinACU    float64  `json:",omitempty"` // of db.serverless
	MaxACU    float64  `json:",omitempty"`
}

// A Secret is a master password that Secrets Manager keeps.
type Secret struct {
	ARN, KMSKey string
	Status      string
}

// A Source is the backup from which a Database is made.
type Source struct {
	Snapshot string // an ARN
	SizeGiB  int64  // that its data needs

	// For a restore to a time: the database whose log follows the snapshot, how many pieces its chain has at least, and
	// the time of the last commit.
	Database string    `json:",omitempty"`
	Pieces   uint64    `json:",omitempty"`
	Until    time.Time `json:",omitzero"`
}

// KindDatabase is the kind of Databases. DNS follows its changes.
const KindDatabase store.Kind = "rds_database"

// Databases is their table, by resource ID. Write a row with Save.
var Databases = store.BuildTable(
	store.Noun{Kind: KindDatabase, Uses: []store.Use{uses(QuotaVCPUs, "row.vcpus"), uses(QuotaStorage, "row.storage_gib"),
		uses(QuotaLog, "row.log_bytes")}},
	func(d *Database) (id, account string) { return d.ID, d.AccountID },
	store.Column[Database]{Name: "due", Value: func(d *Database) any { return d.Due }},
	store.Column[Database]{Name: "vcpus", Value: func(d *Database) any { return d.VCPUs() }},
	store.Column[Database]{Name: "storage_gib", Value: func(d *Database) any { return d.StorageGiB() }},
	store.Column[Database]{Name: "log_bytes", Value: func(d *Database) any { return d.Log.Bytes }},
).Metered(func(d *Database) usage.Event {
	return usage.Event{Kind: usage.Kind{What: usage.DBStorage}, N: d.StorageGiB()}
}).AfterWriting(labelVolumes).Table()

// NewResourceID returns one such as db-ABCDEFGHIJKLMNOPQRSTUVWXYZ. The type is TypeInstance or TypeCluster.
func NewResourceID(resourceType string) string { return resourceType + "-" + rand.Text() }

// VCPUs returns what d takes of QuotaVCPUs. Stopped instances count, so that they can start again.
func (d *Database) VCPUs() (n int64) {
	for _, m := range d.Members {
		n += int64(m.CPUs * m.Copies())
	}
	return n
}

// StorageGiB returns what d takes of QuotaStorage.
func (d *Database) StorageGiB() (n int64) {
	primary := d.Server(d.Primary)
	if primary == nil {
		primary = &Server{}
	}
	least := primary.SizeGiB
	if d.Source != nil {
		least = max(least, d.Source.SizeGiB)
	}
	for _, m := range d.Members {
		size := max(m.StorageGiB, least)
		for _, s := range d.ServersOf(m.ID) {
			size = max(size, s.SizeGiB)
		}
		n += size * int64(m.Copies())
	}
	return max(n, primary.SizeGiB)
}

// Member returns the one with a resource ID, or nil.
func (d *Database) Member(id string) *Member {
	if n := slices.IndexFunc(d.Members, func(m Member) bool { return m.ID == id }); n >= 0 {
		return &d.Members[n]
	}
	return nil
}

// Writer returns the member that takes writes or is about to, or nil.
func (d *Database) Writer() *Member {
	if s := d.Server(d.Primary); s != nil && d.Member(s.Member) != nil {
		return d.Member(s.Member)
	}
	if len(d.Members) == 0 {
		return nil
	}
	return &d.Members[0]
}

// Identifier returns the name of the cluster or of the source instance.
func (d *Database) Identifier() string {
	switch {
	case d.Cluster != nil:
		return d.Cluster.Name
	case len(d.Members) > 0:
		return d.Members[0].Name
	}
	return d.FormerName
}

// ARN returns that of the cluster or of the source instance.
func (d *Database) ARN() string {
	if d.Cluster != nil {
		return ARN(d.Region, d.AccountID, TypeCluster, d.Cluster.Name)
	}
	return ARN(d.Region, d.AccountID, TypeInstance, d.Identifier())
}

// MemberARN returns that of a DB instance.
func (d *Database) MemberARN(m *Member) string {
	return ARN(d.Region, d.AccountID, TypeInstance, m.Name)
}

// passwordLabel has no ID, because snapshots and restores copy a password that is still pending.
func passwordLabel(account string) string { return "an RDS password of " + account }

// SetPassword has the controller give the master user a password.
func (d *Database) SetPassword(rx store.Rx, password string) {
	d.Password = rx.Seal([]byte(password), passwordLabel(d.AccountID))
}

// PendingPassword returns what SetPassword got, or "" once the engine has it.
func (d *Database) PendingPassword(rx store.Rx) (string, error) {
	if d.Password == nil {
		return "", nil
	}
	text, err := rx.Unseal(d.Password, passwordLabel(d.AccountID))
	return string(text), err
}

// Save stores an action's change, and wakes the controller. It adds, renames and deletes the rows of Instances and
// Clusters to match, so the caller must first check that new names are free. It does not check quotas.
func (d *Database) Save(ctx context.Context, tx store.Tx) error {
	d.Due = true
	return d.Put(ctx, tx)
}

// Put is Save for the controller, which it does not wake.
func (d *Database) Put(ctx context.Context, tx store.Tx) error {
	// The time keeps versions ascending after a restore of the store, and when a server changes its database.
	d.Version = max(d.Version+1, uint64(tx.Now().UnixMilli()))
	if d.lacksStandby() {
		d.Unsynced = cmp.Or(d.Unsynced, tx.Now())
	} else {
		d.Unsynced = time.Time{}
	}
	return cmp.Or(Databases.Put(ctx, tx, *d), d.putInstances(ctx, tx), d.putCluster(ctx, tx))
}

func (d *Database) lacksStandby() bool {
	wanted := d.Writer() != nil && d.Writer().MultiAZ || d.Cluster != nil && len(d.Members) > 1
	return wanted && d.Sync != InSync && d.Initialized && !d.Stopped && !d.Suspended && !d.Deleting
}

// ListDatabases lists those of all accounts, or only those that are due. It reads no body, so a damaged one stops no
// other.
func ListDatabases(ctx context.Context, rx store.Rx, onlyDue bool) ([]store.Due, error) {
	if onlyDue {
		return rx.Due(ctx, `SELECT id, account_id, 0 FROM rds_database WHERE due = 1 ORDER BY id`)
	}
	return rx.Due(ctx, `SELECT id, account_id, 0 FROM rds_database ORDER BY id`)
}

// Restoring returns the sources of an account's unfinished restores, whose snapshots and logs must stay.
func Restoring(ctx context.Context, rx store.Rx, account string) (all []Source, _ error) {
	databases, err := Databases.List(ctx, rx, account)
	for _, d := range databases {
		if d.Source != nil {
			all = append(all, *d.Source)
		}
	}
	return all, err
}
