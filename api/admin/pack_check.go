package admin

import (
	"context"
	"fmt"
	"strings"
	"time"

	"eucad/store"
	"eucad/store/module/ec2"
)

// maxPackAge is from when a pack probably lacks security fixes.
const maxPackAge = 90 * 24 * time.Hour

// addPack says how to install or replace a pack.
func addPack(name string) string {
	return fmt.Sprintf("build it with scripts/image/pack %s on any Debian, and run eucad pack import %[1]s.pack", name)
}

func (s *Server) checkPacks(ctx context.Context) ([]Finding, error) {
	packs, err := s.sortedPacks(ctx)
	return packFindings(packs, s.DB.Now()), err
}

func packFindings(packs []Pack, now time.Time) (found []Finding) {
	for _, p := range packs {
		switch age := now.Sub(p.Built); {
		case !p.Installed():
			found = append(found, NewFinding(Warning, "pack "+p.Name,
				fmt.Sprintf("the pack %s is missing, so %s", p.Name, p.harm()), addPack(p.Name)))
		case age > maxPackAge:
			found = append(found, Finding{OK: true, Note: true, Fix: addPack(p.Name),
				What: fmt.Sprintf("the pack %s was built %s ago, and may lack security fixes", p.Name, Roughly(age))})
		}
	}
	return found
}

// harm says what fails without the pack. A database's guests keep their copy.
func (p *Pack) harm() string {
	var all []string
	if p.Functions > 0 {
		all = append(all, Plural(p.Functions, "function")+" cannot run")
	}
	if len(p.Databases) > 0 {
		all = append(all, "these databases cannot be restored: "+someOf(p.Databases))
	}
	return strings.Join(all, ", and ")
}

// missingPacks returns the names of those that a guest with a pack needs, but that are not installed.
func (s *Server) missingPacks(ctx context.Context, rx store.Rx, pack string) (missing []string, _ error) {
	for _, name := range packsOf(pack) {
		_, ok, err := ec2.FindPack(ctx, rx, name)
		if err != nil {
			return nil, err
		}
		if !ok && !s.Simulated {
			missing = append(missing, name)
		}
	}
	return missing, nil
}
