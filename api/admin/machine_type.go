package admin

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/cloud/place"
	"eucad/store/module/ec2"
)

func (s *Server) checkMachineTypes(ctx context.Context) (found []Finding, err error) {
	err = s.DB.Read(ctx, func(rx store.Rx) error {
		nodes, err := ec2.Nodes.All(ctx, rx)
		found = machineTypeFindings(nodes)
		return err
	})
	return found, err
}

// machineTypeFindings names the nodes of a zone that lack the machine type with which other nodes start guests.
func machineTypeFindings(nodes []cloud.Node) (found []Finding) {
	type group struct{ zone, machineType string }
	nodes = slices.DeleteFunc(slices.Clone(nodes), func(n cloud.Node) bool { return len(n.MachineTypes) == 0 })
	chosen, sources := place.MachineTypes(nodes), map[group][]string{}
	for _, n := range nodes {
		g := group{n.Zone, cmp.Or(chosen[n.Name], n.MachineTypes[0])}
		sources[g] = append(sources[g], n.Name)
	}
	for g, from := range sources {
		var to []string
		for _, n := range nodes {
			if n.Zone == g.zone && !slices.Contains(n.MachineTypes, g.machineType) {
				to = append(to, n.Name)
			}
		}
		if len(to) > 0 {
			found = append(found, Finding{OK: true, Note: true,
				What: fmt.Sprintf("in %s, guests of %s cannot live-migrate to or resume on %s, whose QEMU lacks the machine "+
					"type %s", g.zone, abbreviateNodes(from), abbreviateNodes(to), g.machineType),
				Fix: "use one distribution for the nodes of a zone; until then, a drain may restart these guests"})
		}
	}
	slices.SortFunc(found, func(a, b Finding) int { return cmp.Compare(a.What, b.What) })
	return found
}

func abbreviateNodes(names []string) string {
	const limit = 8
	if slices.Sort(names); len(names) > limit {
		return fmt.Sprintf("%s and %d more", strings.Join(names[:limit], ", "), len(names)-limit)
	}
	return strings.Join(names, ", ")
}
