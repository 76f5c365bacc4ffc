package admin

import (
	"context"
	"fmt"
	"time"

	"eucad/store"
	"eucad/store/module/ec2"
	"eucad/store/module/lambda"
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
				fmt.Sprintf("the pack %s is missing, so %s cannot run", p.Name, Plural(p.Functions, "function")),
				addPack(p.Name)))
		case age > maxPackAge:
			found = append(found, Finding{OK: true, Note: true, Fix: addPack(p.Name),
				What: fmt.Sprintf("the pack %s was built %s ago, and may lack security fixes", p.Name, Roughly(age))})
		}
	}
	return found
}

// missingPacks returns the names of those that a runtime needs, but that are not installed.
func (s *Server) missingPacks(ctx context.Context, rx store.Rx, runtime string) (missing []string, _ error) {
	for _, name := range packsOf(lambda.PackOf(runtime)) {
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
