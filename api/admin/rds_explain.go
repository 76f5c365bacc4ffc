package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"eucad/api/serviceguest"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
	"eucad/store/module/rds"
)

// A DBExplanation says where a tenant's database runs, and what it waits for.
type DBExplanation struct {
	ARN       string     `json:"arn"` // of its cluster, or of its source instance
	Name      string     `json:"name"`
	Account   string     `json:"account"`
	Engine    string     `json:"engine"`
	Pack      string     `json:"pack"`
	Version   string     `json:"version"`
	Obstacles []string   `json:"obstacles"`
	Members   []DBMember `json:"members"`
	Servers   []DBServer `json:"servers"`
}

// A DBMember is a DB instance.
type DBMember struct {
	Name    string `json:"name"`
	Class   string `json:"class"`
	Status  string `json:"status"`
	Problem string `json:"problem,omitempty"`
}

// A DBServer is a guest with a copy of a database.
type DBServer struct {
	Member  string    `json:"member,omitempty"` // the name of its DB instance
	Role    string    `json:"role"`
	Serving bool      `json:"serving"`
	Guest   *Instance `json:"guest,omitempty"`
	Volume  string    `json:"volume,omitempty"`
	Pool    string    `json:"pool,omitempty"` // see poolName
	Waits   string    `json:"waits,omitempty"`

	cluster string // whose pool that is
}

// findDatabases returns those of all accounts that have an instance or a cluster with a name, an ARN or a resource ID.
func findDatabases(ctx context.Context, rx store.Rx, name string) ([]rds.Database, error) {
	all, err := rds.Databases.All(ctx, rx)
	return slices.DeleteFunc(all, func(d rds.Database) bool {
		names := []string{d.ID}
		if d.Deleted.IsZero() {
			names = append(names, d.Identifier(), d.ARN())
		}
		for _, m := range d.Members {
			names = append(names, m.ID, m.Name, d.MemberARN(&m))
		}
		return !slices.Contains(names, name)
	}), err
}

func (s *Server) explainDatabase(ctx context.Context, rx store.Rx, d *rds.Database) (*DBExplanation, error) {
	e := &DBExplanation{ARN: d.ARN(), Name: d.Identifier(), Account: d.AccountID, Engine: d.Engine, Pack: d.Pack,
		Version: d.Running, Obstacles: []string{}, Members: []DBMember{}, Servers: []DBServer{}}
	tenant, _, err1 := store.Accounts.Find(ctx, rx, d.AccountID)
	missing, err2 := s.missingPacks(ctx, rx, d.Pack)
	err := errors.Join(err1, err2)
	for _, m := range d.Members {
		e.Members = append(e.Members, DBMember{m.Name, m.Class.Class, string(m.Status), m.Problem})
	}
	for n := range d.Servers {
		server, serverErr := describeServer(ctx, rx, d, &d.Servers[n])
		e.Servers, err = append(e.Servers, server), cmp.Or(err, serverErr)
	}
	add := func(applies bool, format string, args ...any) {
		if applies {
			e.Obstacles = append(e.Obstacles, fmt.Sprintf(format, args...))
		}
	}
	add(tenant.CheckActive() != nil, "Its account is %s.", tenant.Standing())
	add(d.Suspended, "It is stopped until you run eucad account resume %s.", tenant.Name)
	add(d.Stopped, "Its owner has stopped it.")
	add(d.Deleting && d.Deleted.IsZero(), "It is being deleted.")
	add(!d.Deleted.IsZero(), "It is deleted, and only its backups are left.")
	if d.Source != nil {
		add(true, "It is being restored from %s.", d.Source.Snapshot)
	}
	for _, name := range missing {
		add(true, "The pack %s is not installed: %s.", name, addPack(name))
	}
	add(d.Outdated != "", "It waits for a maintenance window to get the packs of %s.", d.Outdated)
	add(!d.Unsynced.IsZero(), "It has had no standby in sync since %s, so it cannot fail over.",
		d.Unsynced.UTC().Format(time.RFC3339))
	return e, err
}

func describeServer(ctx context.Context, rx store.Rx, d *rds.Database, s *rds.Server) (DBServer, error) {
	out := DBServer{Role: roleOf(d, s), Serving: s.Serving, Volume: s.Volume}
	if member := d.Member(s.Member); member != nil {
		out.Member = member.Name
	}
	m, err := serviceguest.Inspect(ctx, rx, s.Guest, s.Volume)
	if err != nil {
		return out, err
	}
	if m.Instance.ID != "" {
		list, err := listed(ctx, rx, m.Instance)
		if err != nil {
			return out, err
		}
		out.Guest = &list[0].Instance
	}
	switch {
	case s.Guest == "" && s.Seed != "":
		out.Waits = "it waits for a snapshot of the primary"
	case !m.Volume.Missing.IsZero():
		out.Waits = "the data of its volume is missing: see eucad check"
	case m.Instance.State == cloud.Running && m.Instance.Paused != "":
		out.Waits = fmt.Sprintf("its guest is paused (%s): see eucad status", m.Instance.Paused)
	case !s.Stopping.IsZero() && m.Instance.State == cloud.Running:
		out.Waits = "its engine is shutting down"
	case !s.Serving && m.Instance.State == cloud.Running:
		out.Waits = "its engine does not serve yet: see eucad instance console " + s.Guest
	}
	if m.Volume.ID == "" {
		return out, nil
	}
	aliases, err1 := ec2.ZoneAliases(ctx, rx)
	out.cluster = aliases.Cluster(m.Volume.Zone)
	set, err2 := ec2.PoolsOf(ctx, rx, out.cluster)
	out.Pool = poolName(set, &m.Volume)
	return out, errors.Join(err1, err2)
}

func roleOf(d *rds.Database, s *rds.Server) string {
	switch {
	case s.Retired:
		return "retired"
	case s.ID == d.Primary:
		return "primary"
	case s.ID != d.Standby:
		return "replica"
	case d.Sync == rds.InSync:
		return "standby, in sync"
	}
	return "standby, not in sync"
}
