// Package rds tests RDS's actions, and how its databases are watched, maintained and restored, in a simulated cloud.
// The databases have states and backups but no engine.
package rds

import (
	"cmp"
	"context"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"eucad/api/service/servicetest"
	"eucad/roles/config"
	"eucad/roles/sim"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/rds"
	"eucad/store/schema"
)

const (
	conflicting   = "InvalidParameterCombination"
	denied        = "AccessDenied"
	invalid       = "InvalidParameterValue"
	instanceState = "InvalidDBInstanceState"
	clusterState  = "InvalidDBClusterStateFault"
	noInstance    = "DBInstanceNotFound"

	password = "correct-horse"
	login    = " MasterUsername=app MasterUserPassword=" + password
	small    = " DBInstanceClass=db.t4g.micro"
	create   = "CreateDBInstance Engine=postgres AllocatedStorage=20" + small + login
	tagged   = " Tags.Tag.1.Key=team Tags.Tag.1.Value=blue"
)

// A site is a cloud in virtual time.
type site struct {
	*servicetest.Site
	t      *testing.T
	config config.Config
}

// inSite runs a test in a site with a host in each of two zones.
func inSite(t *testing.T, test func(*site)) {
	t.Parallel()
	zones := []string{"test-1a", "test-1b"}
	var hosts []sim.HostOptions
	for _, zone := range zones {
		hosts = append(hosts, sim.HostOptions{Node: sim.Node("node-"+zone, zone,
			cloud.Capacity{CPUs: 16, MemoryMiB: 16 << 10, DiskGiB: 100}, config.Default().Overcommit)})
	}
	runSite(t, hosts, test, func(o *sim.Options) { o.Zones = zones })
}

func runSite(t *testing.T, hosts []sim.HostOptions, test func(*site), change ...func(*sim.Options)) {
	synctest.Test(t, func(t *testing.T) {
		s := &site{t: t}
		s.Site = servicetest.New(t, append(change, func(o *sim.Options) { s.config = o.Config })...)
		for _, host := range hosts {
			_, err := s.AddHosts(t.Context(), host)
			s.Must(err)
		}
		test(s)
		if s.config.Database == "" {
			if problems, err := schema.Check(t.Context(), s.StoreFile()); err != nil || len(problems) > 0 {
				t.Errorf("eucad check: %v, %v", problems, err)
			}
		}
	})
}

// call sends an action with parameters NAME=VALUE, separated by spaces. Of two with one name, the last counts.
func call(c *servicetest.Client, line string) *servicetest.Response {
	action, rest, _ := strings.Cut(line, " ")
	var pairs []string
	for word := range strings.FieldsSeq(rest) {
		name, value, _ := strings.Cut(word, "=")
		pairs = append(pairs, name, value)
	}
	return c.Query("rds:"+action, pairs...)
}

func (s *site) call(line string) *servicetest.Response { return call(s.Root, line) }

// elements returns XML elements for words NAME=TEXT.
func elements(words string) (all []string) {
	for word := range strings.FieldsSeq(words) {
		name, value, _ := strings.Cut(word, "=")
		all = append(all, "<"+name+">"+value+"</"+name+">")
	}
	return all
}

// ok calls an action, whose response must have the elements.
func (s *site) ok(line string, want ...string) *servicetest.Response {
	s.t.Helper()
	return s.call(line).OK(elements(strings.Join(want, " "))...)
}

// list checks the texts of all elements with a name in an action's response.
func (s *site) list(line, element string, want ...string) {
	s.t.Helper()
	var got []string
	for _, m := range regexp.MustCompile("<"+element+">([^<]*)</").FindAllStringSubmatch(s.ok(line).Body, -1) {
		got = append(got, m[1])
	}
	if !slices.Equal(got, want) {
		s.t.Errorf("%s has the %s %q, want %q", line, element, got, want)
	}
}

// await repeats an action until its response has a text.
func (s *site) await(line, text string) *servicetest.Response {
	s.t.Helper()
	for pause := time.Second; ; pause += pause / 2 {
		r := s.call(line)
		if strings.Contains(r.Body, text) {
			return r
		}
		if pause > 5*time.Minute {
			s.t.Fatalf("%s never had %s: %s", line, text, r.Body)
		}
		time.Sleep(pause)
	}
}

func (s *site) awaitInstance(name, status string, want ...string) *servicetest.Response {
	s.t.Helper()
	return s.await("DescribeDBInstances DBInstanceIdentifier="+name, "<DBInstanceStatus>"+status+"<").
		OK(elements(strings.Join(want, " "))...)
}

func (s *site) awaitCluster(name, status string, want ...string) *servicetest.Response {
	s.t.Helper()
	return s.await("DescribeDBClusters DBClusterIdentifier="+name, "<Status>"+status+"<").
		OK(elements(strings.Join(want, " "))...)
}

func (s *site) arn(resource string) string {
	return "arn:aws:rds:test-1:" + s.Root.Account + ":" + resource
}

// change calls f with the database of an instance, and stores it if f says so.
func (s *site) change(name string, f func(store.Rx, *rds.Database) (save bool)) {
	s.t.Helper()
	s.Must(s.Write(s.t.Context(), func(ctx context.Context, tx store.Tx) error {
		n, err := rds.Instances.Get(ctx, tx, s.Root.Account, s.arn("db:"+name))
		d, _, findErr := rds.Databases.Find(ctx, tx, n.Database)
		if err := cmp.Or(err, findErr); err != nil || !f(tx.Rx, &d) {
			return err
		}
		return d.Put(ctx, tx)
	}))
}

func (s *site) database(name string) (d rds.Database) {
	s.t.Helper()
	s.change(name, func(_ store.Rx, stored *rds.Database) bool {
		d = *stored
		return false
	})
	return d
}

func (s *site) limit(limits map[string]int64) {
	s.Must(s.Write(s.t.Context(), func(ctx context.Context, tx store.Tx) error {
		a, _, err := store.Accounts.Find(ctx, tx, s.Root.Account)
		a.Limits = cloud.Limits{Set: limits}
		return cmp.Or(err, store.Accounts.Put(ctx, tx, a))
	}))
}
