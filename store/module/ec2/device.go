package ec2

import (
	"context"
	"fmt"
	"slices"

	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/cloud/place"
)

// KindDeviceClaim is the Kind of deviceClaims.
const KindDeviceClaim store.Kind = "device_claim"

// A DeviceClaim is one PCI device of an instance that holds a node. Placement counts claims by model. Their addresses
// are assigned in the transaction that lets the instance start, and a unique index keeps each to one instance.
type DeviceClaim struct {
	AccountID, InstanceID string
	Position              int // in Instance.PCI

	Node, Model string
	Address     string // "" until it is assigned
	Preemption  string // the instance's column
}

// deviceClaims are written only by claimDevices, so instances without devices cost nothing.
var deviceClaims = store.BuildTable(
	store.Noun{Kind: KindDeviceClaim, Unlisted: true, NotForHosts: "plans have the addresses from the instance",
		Uses: []store.Use{{Kind: "CASE WHEN row.preemption IN ('spot', 'leaving') THEN '" +
			cloud.QuotaSpotDevices + "' ELSE '" +
			cloud.QuotaDevices + "' END", N: "1"}}},
	func(c *DeviceClaim) (id, account string) {
		return fmt.Sprintf("%s/%03d", c.InstanceID, c.Position), c.AccountID
	},
	column("instance_id", func(c *DeviceClaim) any { return c.InstanceID }),
	column("node", func(c *DeviceClaim) any { return c.Node }),
	column("model", func(c *DeviceClaim) any { return c.Model }),
	column("address", func(c *DeviceClaim) any { return c.Address }),
	column("preemption", func(c *DeviceClaim) any { return c.Preemption }),
).AfterWriting(func(_ context.Context, tx store.Tx, _ store.Writing, c *DeviceClaim) error {
	if f := stateOf(tx).fleet; f != nil {
		f.recount(c.Node)
	}
	return nil
}).Table()

var (
	claimsOfInstance = deviceClaims.Where("instance_id = ?")
	claimsOnNode     = deviceClaims.Where("node = ?")
)

const hasDevices = "it has PCI devices, which prevent live migration"

// DeviceClaims returns the claims on the devices of a node.
func DeviceClaims(ctx context.Context, rx store.Rx, node string) ([]DeviceClaim, error) {
	return deviceClaims.Query(ctx, rx, claimsOnNode, node)
}

// claimDevices updates the claims of an instance that is being written, and sets i.PCI to their addresses. If a device
// has failed since the placement, an address stays empty, and the node refuses the start.
func claimDevices(ctx context.Context, tx store.Tx, w store.Writing, i *cloud.Instance) error {
	if i.Devices.Count == 0 && i.PCI == nil {
		return nil
	}
	had, err := deviceClaims.Query(ctx, tx, claimsOfInstance, i.ID)
	if err != nil {
		return err
	}
	preferred := i.PCI // an adopted guest runs with these
	if i.PCI = nil; w != store.Deleting && i.Holds() {
		i.PCI = make([]string, i.Devices.Count)
	}
	for _, c := range had {
		if c.Node == i.Node && c.Position < len(i.PCI) {
			i.PCI[c.Position] = c.Address
		} else if err := deviceClaims.Delete(ctx, tx, c); err != nil {
			return err
		}
	}
	if slices.Contains(i.PCI, "") && !i.Preempting && (i.State == cloud.Pending || i.State == cloud.Running) {
		free, _, err := freeDevices(ctx, tx.Rx, i.Node, i.Devices.Model)
		if err != nil {
			return err
		}
		for _, address := range slices.Concat(preferred, free) {
			if n := slices.Index(i.PCI, ""); n >= 0 && slices.Contains(free, address) && !slices.Contains(i.PCI, address) {
				i.PCI[n] = address
			}
		}
	}
	for n, address := range i.PCI {
		c := DeviceClaim{i.AccountID, i.ID, n, i.Node, i.Devices.Model, address, preemption(i).(string)}
		if slices.Contains(had, c) {
			continue
		}
		if err := deviceClaims.Put(ctx, tx, c); err != nil {
			return err
		}
	}
	return nil
}

// freeDevices returns the addresses of a node's usable devices of a model that no instance has, and how many more
// Spot instances are about to release.
func freeDevices(ctx context.Context, rx store.Rx, node, model string) (free []string, leaving int, err error) {
	var n cloud.Node
	var body []string // Nodes refers to Instances, so this cannot refer to Nodes
	if body, err = rx.Column(ctx, `SELECT body FROM node WHERE id = ?`, node); len(body) == 0 {
		return nil, 0, err
	}
	if err := store.Decode([]byte(body[0]), &n); err != nil {
		return nil, 0, fmt.Errorf("read node %s: %w", node, err)
	}
	claims, err := DeviceClaims(ctx, rx, node)
	wanted := cloud.Devices{Model: model}.Among(n.Devices)
	for _, d := range n.Devices {
		switch at := slices.IndexFunc(claims, func(c DeviceClaim) bool { return c.Address == d.Address }); {
		case d.Problem != "" || !wanted.Accepts(d.Model):
		case at < 0:
			free = append(free, d.Address)
		case claims[at].Preemption == "leaving":
			leaving++
		}
	}
	return free, leaving, err
}

// withoutDeviceWaits omits the instances that must still wait for preempted ones to release devices.
func withoutDeviceWaits(ctx context.Context, rx store.Rx, waiting []string) (ready []string, err error) {
	for _, id := range waiting {
		claims, err := deviceClaims.Query(ctx, rx, claimsOfInstance, id)
		if err != nil {
			return nil, err
		}
		if claims = slices.DeleteFunc(claims, func(c DeviceClaim) bool { return c.Address != "" }); len(claims) > 0 {
			free, leaving, err := freeDevices(ctx, rx, claims[0].Node, claims[0].Model)
			if err != nil {
				return nil, err
			}
			if len(free) < len(claims) && leaving > 0 {
				continue
			}
		}
		ready = append(ready, id)
	}
	return ready, nil
}

// mayHaveClaims reports whether countDevices can find anything that matters on a node. A slot can outlast its devices.
func mayHaveClaims(c *place.Candidate) bool {
	return len(c.Node.Devices) > 0 || c.Use.Reserved.CPUs > 0
}

// recount has the next call of Fleet count the claims on a node again.
func (f *fleet) recount(node string) {
	if !slices.Contains(f.uncounted, node) {
		f.uncounted = append(f.uncounted, node)
	}
}

// countDevices gives these nodes of a fleet the claims of their instances and of their vacant slots.
func countDevices(ctx context.Context, rx store.Rx, f place.Fleet, nodes []string) error {
	if len(nodes) == 0 {
		return nil
	}
	rows, err := rx.Query(ctx, `SELECT node, model, 1, address, preemption FROM device_claim WHERE node `+store.InList+`
		UNION ALL SELECT s.node, r.device_model, r.devices, '', 'reserved'
		FROM capacity_slot s JOIN capacity_reservation r ON r.id = s.reservation_id
		WHERE s.node `+store.InList+` AND s.vacant = 1 AND r.devices > 0`, store.List(nodes), store.List(nodes))
	if err != nil {
		return err
	}
	defer rows.Close()
	claims := map[string][]place.Claim{}
	for rows.Next() {
		var node, kind string
		var c place.Claim
		if err := rows.Scan(&node, &c.Model, &c.Count, &c.Address, &kind); err != nil {
			return err
		}
		c.Spot, c.Leaving, c.Reserved = kind == "spot", kind == "leaving", kind == "reserved"
		claims[node] = append(claims[node], c)
	}
	for _, node := range nodes {
		if at, ok := f.ByName(node); ok {
			f[at].SetClaims(claims[node])
		}
	}
	return rows.Err()
}

// checkDevices compares the claims with their instances.
func checkDevices(ctx context.Context, rx store.Rx) ([]string, error) {
	return rx.Column(ctx, `WITH
		wanted AS (SELECT i.id, i.node, p.value, i.preemption FROM instance i,
			json_each(iif(json_valid(i.body), i.body, '{}'), '$.PCI') p WHERE i.cpus > 0),
		claimed AS (SELECT instance_id AS id, node, address, preemption FROM device_claim)
		SELECT DISTINCT 'the PCI devices of instance ' || id || ' differ from its claims' FROM (
			SELECT id FROM (SELECT * FROM wanted EXCEPT SELECT * FROM claimed) UNION ALL
			SELECT id FROM (SELECT * FROM claimed EXCEPT SELECT * FROM wanted))
		LIMIT 20`)
}
