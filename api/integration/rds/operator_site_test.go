package rds

import (
	"context"
	"fmt"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"eucad/api/admin"
	"eucad/roles/command"
	"eucad/roles/host"
	"eucad/roles/sim"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
	"eucad/store/module/rds"
)

var program = command.Program{Backup: host.Backup, Restore: host.Restore, Check: host.Check,
	CheckContent: host.CheckContent}

// oneSite keeps tests from running at once, because command lines share their flags.
var oneSite sync.Mutex

// inOperatorSite runs a test of command lines in a site with the nodes a, b and c.
func inOperatorSite(t *testing.T, test func(*site), change ...func(*sim.Options)) {
	oneSite.Lock()
	defer oneSite.Unlock()
	var hosts []sim.HostOptions
	for _, name := range []string{"a", "b", "c"} {
		hosts = append(hosts, sim.HostOptions{Node: sim.Node(name, "test-1a",
			cloud.Capacity{CPUs: 8, MemoryMiB: 1 << 16, DiskGiB: 100}, cloud.Overcommit{CPU: 1, Memory: 1, Disk: 1})})
	}
	runSite(t, hosts, test, append(change, func(o *sim.Options) { o.Lossy = true })...)
}

// apply is call, and lets the controller do its work.
func (s *site) apply(line string) {
	s.t.Helper()
	s.call(line).OK()
	time.Sleep(30 * time.Second)
}

func (s *site) create(name, more string) rds.Database {
	s.t.Helper()
	s.apply("CreateDBInstance Engine=postgres EngineVersion=17 DBInstanceClass=db.t3.micro AllocatedStorage=20 " +
		"DBInstanceIdentifier=" + name + login + " " + more)
	return s.available(name)
}

// available returns the database of an instance, which must have that status.
func (s *site) available(name string) rds.Database {
	s.t.Helper()
	s.ok("DescribeDBInstances DBInstanceIdentifier="+name, "DBInstanceStatus=available")
	return s.database(name)
}

func find[T any](s *site, table *store.Table[T], id string) (row T) {
	s.t.Helper()
	s.Must(s.Read(s.t.Context(), func(ctx context.Context, rx store.Rx) (err error) {
		row, _, err = table.Find(ctx, rx, id)
		return err
	}))
	return row
}

func (s *site) guest(d rds.Database, server string) cloud.Instance {
	return find(s, ec2.Instances, d.Server(server).Guest)
}

// eucad runs a command line, and compares its output and error with patterns. One that starts with ! must not match.
// No command may show a companion account.
func (s *site) eucad(line string, patterns ...string) string {
	s.t.Helper()
	var out strings.Builder
	args, ctx := append([]string{"eucad", "--dir", s.config.Dir}, strings.Fields(line)...), s.t.Context()
	if f := s.FrontEnd(); f != nil {
		ctx = admin.InProcess(ctx, f.Admin())
	}
	ctx, cancel := context.WithTimeout(ctx, 10*time.Minute)
	defer cancel()
	if err := command.Run(ctx, args, &out, program); err != nil {
		fmt.Fprintln(&out, "error:", err)
	}
	if !strings.Contains(strings.Join(patterns, " "), "error:") {
		patterns = append(patterns, "!^error:")
	}
	s.match("eucad "+line, out.String(), append(patterns, `!\+services`)...)
	return out.String()
}

func (s *site) match(what, text string, patterns ...string) {
	s.t.Helper()
	for _, pattern := range patterns {
		pattern, absent := strings.CutPrefix(pattern, "!")
		if regexp.MustCompile("(?m)"+pattern).MatchString(text) == absent {
			s.t.Errorf("%s: the match of %s is %v:\n%s", what, pattern, absent, text)
		}
	}
}

func lastLine(text string) string {
	return text[strings.LastIndex(strings.TrimSpace(text), "\n")+1 : len(text)-1]
}
