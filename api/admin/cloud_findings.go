package admin

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"eucad/net/outbound"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/deletion"
	"eucad/store/module/ec2"
)

// The keys of findings that have more than one source.
const (
	KeyHost    = "host"   // it does not answer
	keyBackup  = "backup" // the last full one
	keyStore   = "store"  // it cannot be read
	keyTrouble = "trouble "
)

const (
	namedAccounts = 3               // in one finding
	slowStart     = 5 * time.Minute // the default target of the service levels
)

// memoryFindings returns those that the front end has without asking the store or a host.
func (s *Server) memoryFindings() []Finding {
	found := s.Capacities.Findings()
	for _, f := range s.FrontEnds.List() {
		found = append(found, f.Findings()...)
	}
	return found
}

func (s *Server) troubleFindings() (found []Finding) {
	for _, t := range append(s.DB.Troubles().All(), outbound.Troubles()...) {
		f := TroubleFinding(t)
		if t.What == deletion.TroubleName { // it follows each restore for days, and harms nobody
			f = NewFinding(Warning, f.Key, f.What, f.Fix)
		}
		found = append(found, f)
	}
	return found
}

func hostFinding(host, what string) Finding {
	return Finding{Host: host, Key: KeyHost, What: what, Fix: "check that the host is up, and run eucad doctor on it"}
}

// storeFindings returns the lost nodes, the volume servers that are down, the slow starts and the stalled volumes.
func (s *Server) storeFindings(ctx context.Context) (found []Finding, _ error) {
	err := s.DB.Read(ctx, func(rx store.Rx) error {
		nodes, err := ec2.Nodes.All(ctx, rx)
		if err != nil {
			return err
		}
		for i := range nodes {
			if nodes[i].Standing() == "lost" {
				found = append(found, hostFinding(nodes[i].Name, "the node is lost"))
			}
		}
		outages, err := ec2.ReadOutages(ctx, rx)
		if err != nil {
			return err
		}
		slow, err := slowStartFindings(ctx, rx, s.DB.Now())
		if err != nil {
			return err
		}
		found = slices.Concat(found, outageFindings(outages, s.Clusters()), slow)
		stalled, err := ec2.VolumesStalled(ctx, rx)
		// A missing volume has a finding of its own.
		stalled = slices.DeleteFunc(stalled, func(v cloud.Volume) bool { return v.Stalled.IsZero() })
		if err != nil || len(stalled) == 0 {
			return err
		}
		owners, err := namesOf(ctx, rx, stalled, func(v *cloud.Volume) string { return v.AccountID })
		found = append(found, stallFinding(len(stalled), slices.Compact(slices.Sorted(maps.Values(owners)))))
		return err
	})
	return found, err
}

func outageFindings(outages ec2.Outages, zones []string) (found []Finding) {
	for _, zone := range zones {
		if since, ok := outages[zone][ec2.AllServers]; ok {
			found = append(found, NewFinding(Critical, "volume server "+zone,
				fmt.Sprintf("no volume server of zone %s has answered since %s, so its guests' disks are stalled", zone,
					since.Format(time.DateTime)), "start eucad on the zone's head, and run eucad doctor there"))
		}
	}
	return found
}

// slowStartFindings returns a warning about the instance that has been pending for longest, if that is too long.
func slowStartFindings(ctx context.Context, rx store.Rx, now time.Time) ([]Finding, error) {
	slow, err := ec2.InstancesMoving(ctx, rx)
	slow = slices.DeleteFunc(slow, func(i cloud.Instance) bool {
		return i.State != cloud.Pending || now.Sub(i.Since) < slowStart || i.Disposable() // its service gives it up
	})
	if err != nil || len(slow) == 0 {
		return nil, err
	}
	oldest := slices.MinFunc(slow, func(a, b cloud.Instance) int { return a.Since.Compare(b.Since) })
	what := fmt.Sprintf("%s has been pending for %s", oldest.ID, Roughly(now.Sub(oldest.Since)))
	if oldest.Node != "" {
		what += " on " + oldest.Node
	}
	if more := len(slow) - 1; more > 0 {
		what += ", and " + Plural(more, "more instance") + " for over " + Roughly(slowStart)
	}
	return []Finding{NewFinding(Warning, "slow starts", what, "see what it waits for with eucad explain "+oldest.ID)}, nil
}

func stallFinding(volumes int, accounts []string) Finding {
	owners := strings.Join(accounts[:min(len(accounts), namedAccounts)], ", ")
	if more := len(accounts) - namedAccounts; more > 0 {
		owners += " and " + Plural(more, "more account")
	}
	what := "I/O is paused on " + Plural(volumes, "volume") + " of " + owners
	return NewFinding(Critical, "stalled volumes", what+", because a pool is full or does not answer",
		"free or add space, or check the pool and the snapshots' storage; I/O then continues")
}

// backupFindings returns a finding if the last full backup needs the operator. Unlike eucad doctor, it warns of a cloud
// that has none.
func backupFindings(b LastBackup) []Finding {
	f := b.Finding()
	if f.OK && !f.Note {
		return nil
	}
	f.Warning = f.Note
	return []Finding{f}
}

// checkedFindings returns those of a checkup that need the operator, but for the ones that have a fresher source.
func checkedFindings(c Checkup) (found []Finding) {
	for _, f := range c.Findings {
		if f.Severity() != OK && f.Key != keyBackup && !f.ownTrouble {
			f.Cached = true
			found = append(found, f)
		}
	}
	return found
}

// distinct leaves out the findings whose Identity an earlier one has, if they have a Key.
func distinct(all ...[]Finding) []Finding {
	seen := map[string]bool{}
	return slices.DeleteFunc(slices.Concat(all...), func(f Finding) bool {
		known := seen[f.Identity()]
		seen[f.Identity()] = true
		return known && f.Key != ""
	})
}

// withCloudFindings adds to the findings of hosts those that only the front end can have.
func (s *Server) withCloudFindings(ctx context.Context, ofHosts []Finding) []Finding {
	stored, err := s.storeFindings(ctx)
	if err != nil {
		stored = append(stored, storeFailure(err))
	}
	return distinct(ofHosts, s.memoryFindings(), stored)
}

func storeFailure(err error) Finding {
	return NewFinding(Critical, keyStore, "the store cannot be read: "+err.Error(),
		"check the front end's disk or the PostgreSQL server; guests keep running")
}
