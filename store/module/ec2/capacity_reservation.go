package ec2

import (
	"cmp"
	"context"
	"math"
	"slices"
	"time"

	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/cloud/place"
	"eucad/store/cloud/usage"
)

// KindCapacityReservation is the Kind of CapacityReservations.
const KindCapacityReservation store.Kind = "capacity_reservation"

// CapacityReservations guarantee capacity. Their slots are rows of capacity_slot; see its migration.
var CapacityReservations = store.BuildTable(
	store.Noun{Kind: KindCapacityReservation, Prefixes: []string{"cr"}, Describe: "DescribeCapacityReservations",
		Uses: []store.Use{{Kind: "'" + cloud.QuotaVCPUs + "'", N: "row.idle_cpus"},
			{Kind: "'" + cloud.QuotaDevices + "'", N: "row.idle_cpus / row.slot_cpus * row.devices"}},
		NotForHosts: "the front end holds its slots, and plans list only the instances in them"},
	func(r *cloud.CapacityReservation) (id, account string) { return r.ID, r.AccountID },
	column("state", func(r *cloud.CapacityReservation) any { return string(r.State) }),
	column("due", func(r *cloud.CapacityReservation) any { return reservationDue(r) }),
	column("missing", func(r *cloud.CapacityReservation) any { return r.Missing }),
	column("device_model", func(r *cloud.CapacityReservation) any { return r.Devices.Model }),
	column("devices", func(r *cloud.CapacityReservation) any { return r.Devices.Count }),
	column("slot_cpus", func(r *cloud.CapacityReservation) any { return max(r.Size.CPUs, 1) }),
).Stated(func(r *cloud.CapacityReservation) string { return string(r.State) }).Reserves(reservationUsage).Table()

// keepEndedReservation is how long an expired or cancelled reservation stays visible.
const keepEndedReservation = 24 * time.Hour

// reservationDue returns when r starts, expires or is deleted, in Unix milliseconds.
func reservationDue(r *cloud.CapacityReservation) int64 {
	switch {
	case r.State == cloud.ReservationScheduled:
		return r.Start.UnixMilli()
	case !r.Ongoing():
		return r.Ended.Add(keepEndedReservation).UnixMilli()
	case !r.End.IsZero():
		return r.End.UnixMilli()
	}
	return math.MaxInt64
}

func reservationUsage(r *cloud.CapacityReservation) usage.Reserved {
	u := usage.Reserved{Market: usage.CapacityReservation, Type: r.Type, Zone: r.Zone, CPUs: r.Size.CPUs,
		MemoryMiB: r.Size.MemoryMiB, Devices: r.Devices.Count, Missing: int64(r.Missing), Cause: r.Cause}
	if r.Block {
		u.Market = usage.CapacityBlock
	}
	if r.State == cloud.ReservationActive {
		u.Slots = int64(r.Count)
	}
	return u
}

// SlotNeed returns what an idle slot of r needs of a node.
func SlotNeed(rx store.Rx, r *cloud.CapacityReservation) place.Need {
	return place.Need{Type: r.Type, Zone: r.Zone, Arch: r.Arch, Hypervisor: r.Hypervisor, CPUs: r.Size.CPUs,
		MemoryMiB: r.Size.MemoryMiB, DiskGiB: r.Size.DiskGiB, Devices: r.Devices, Account: r.AccountID,
		Time: rx.Now(), Guests: policyGuests(rx)}
}

// AdmitSlots asks p whether the account may reserve n more slots of r, as if each were a launch.
func AdmitSlots(ctx context.Context, tx store.Tx, p place.Policy, r *cloud.CapacityReservation, n int) error {
	if n <= 0 || !place.Admits(p) {
		return nil
	}
	account, err := policyAccount(ctx, tx.Rx, r.AccountID)
	for ; n > 0 && err == nil; n-- {
		_, err = place.Admit(p, SlotNeed(tx.Rx, r), account)
		account.CPUs += r.Size.CPUs
		account.Devices += r.Devices.Count
	}
	return err
}

// policyAccount returns an account as admission sees it.
func policyAccount(ctx context.Context, rx store.Rx, id string) (place.Account, error) {
	a, _, err := store.Accounts.Find(ctx, rx, id)
	if err != nil {
		return place.Account{}, err
	}
	used, err := rx.Used(ctx, id)
	if err != nil {
		return place.Account{}, err
	}
	return place.Account{ID: id, Name: a.Name, CPUs: int(used[cloud.QuotaVCPUs]),
		SpotCPUs: int(used[cloud.QuotaSpotVCPUs]), Devices: int(used[cloud.QuotaDevices]),
		SpotDevices: int(used[cloud.QuotaSpotDevices])}, nil
}

// PutReservation stores a new or changed reservation, and adds or removes slots until it has r.Count. Running
// instances that match it take idle slots. If the other new slots exceed the account's quota or the zone's capacity,
// or p refuses them, it returns a Fault and the transaction must be rolled back.
func PutReservation(ctx context.Context, tx store.Tx, r *cloud.CapacityReservation, p place.Policy) error {
	if err := RepairReservations(ctx, tx, p); err != nil { // earlier guarantees come first
		return err
	}
	slots, err := slotsOf(ctx, tx.Rx, r.ID)
	if err != nil {
		return err
	}
	for ; len(slots) > r.Count; slots = slots[:len(slots)-1] {
		if err := removeSlot(ctx, tx, &slots[len(slots)-1]); err != nil {
			return err
		}
	}
	if err := CapacityReservations.Put(ctx, tx, *r); err != nil {
		return err
	}
	if err := addSlots(ctx, tx, r, r.Count-len(slots), p); err != nil {
		return err
	}
	return repair(ctx, tx, r, p)
}

// addSlots adds n slots to r, which may be none, and lets running instances take idle ones.
func addSlots(ctx context.Context, tx store.Tx, r *cloud.CapacityReservation, n int, p place.Policy) error {
	before, err := tx.Used(ctx, r.AccountID)
	if err != nil {
		return err
	}
	added := map[int64]bool{}
	for range n {
		id, err := addSlot(ctx, tx, r)
		if err != nil {
			return err
		}
		added[id] = true
	}
	if err := adoptInstances(ctx, tx, r); err != nil {
		return err
	}
	after, err := tx.Used(ctx, r.AccountID)
	if err != nil {
		return err
	}
	limits, err := tx.Limits(ctx, r.AccountID)
	if err != nil {
		return err
	}
	for _, kind := range []string{cloud.QuotaVCPUs, cloud.QuotaDevices} {
		if err := limits.Allow(kind, before[kind], after[kind]-before[kind]); err != nil {
			return err
		}
	}
	slots, err := slotsOf(ctx, tx.Rx, r.ID)
	if err != nil {
		return err
	}
	for k := range slots {
		if s := &slots[k]; added[s.id] && s.node == "" {
			if err := placeIdleSlot(ctx, tx, r, s, p); err != nil {
				return err
			}
		}
	}
	return nil
}

var instancesUnreserved = Instances.Where(`account_id = ? AND +state IN ('pending', 'running')
	AND capacity_reservation = '' AND json_valid(body) AND body ->> 'Type' = ? AND body ->> 'Zone' = ?`)

// adoptInstances gives the idle slots of r to running instances that match it. The slots move to their nodes.
func adoptInstances(ctx context.Context, tx store.Tx, r *cloud.CapacityReservation) error {
	if err := tx.Exec(ctx, `UPDATE capacity_reservation SET freed = 0 WHERE id = ?`, r.ID); err != nil {
		return err
	}
	used, _, err := SlotCounts(ctx, tx.Rx, r.ID)
	if err != nil || used >= r.Count || r.State != cloud.ReservationActive {
		return err
	}
	all, err := Instances.Query(ctx, tx, instancesUnreserved, r.AccountID, r.Type, r.Zone)
	for _, i := range all {
		if used == r.Count || !i.Holds() || !r.Accepts(&i) {
			continue
		}
		i.Reserved.Last = r.ID
		if err := Instances.Put(ctx, tx, i); err != nil {
			return err
		}
		used++
	}
	return err
}

// EndCapacityReservation releases the slots of r and stores it in a final state. Its instances keep running.
func EndCapacityReservation(
	ctx context.Context, tx store.Tx, r *cloud.CapacityReservation, state cloud.ReservationState,
) error {
	slots, err := slotsOf(ctx, tx.Rx, r.ID)
	if err != nil {
		return err
	}
	for k := range slots {
		if err := removeSlot(ctx, tx, &slots[k]); err != nil {
			return err
		}
	}
	r.State, r.Ended, r.Missing, r.Cause = state, tx.Now(), 0, ""
	return CapacityReservations.Put(ctx, tx, *r)
}

// cancelReservations cancels the reservations of an account that is being deleted.
func cancelReservations(ctx context.Context, tx store.Tx, account string) error {
	all, err := CapacityReservations.List(ctx, tx, account)
	for k := range all {
		if r := &all[k]; r.Ongoing() {
			if err := EndCapacityReservation(ctx, tx, r, cloud.ReservationCancelled); err != nil {
				return err
			}
		}
	}
	return err
}

// ReservationsDue returns the reservations that StepReservation would change now, and when the next one starts,
// expires or is deleted. next is zero if there are no reservations.
func ReservationsDue(ctx context.Context, rx store.Rx) (items []store.Due, next time.Time, err error) {
	var due int64
	err = rx.Row(ctx, `SELECT COALESCE(MIN(due), 0) FROM capacity_reservation`).Scan(&due)
	if err != nil || due == 0 {
		return nil, next, err
	}
	items, err = rx.Due(ctx, `SELECT id, account_id, due FROM capacity_reservation WHERE due <= ?
		UNION ALL SELECT id, account_id, 0 FROM capacity_reservation WHERE `+isSet(rx, "freed")+` AND due > ?1`,
		rx.Now().UnixMilli())
	slices.SortFunc(items, func(a, b store.Due) int { return cmp.Compare(a.ID, b.ID) })
	return items, time.UnixMilli(min(due, rx.Now().AddDate(1, 0, 0).UnixMilli())), err
}

// StepReservation starts, expires or deletes a reservation whose time has come, and fills its idle slots with
// running instances.
func StepReservation(ctx context.Context, tx store.Tx, id string) error {
	r, ok, err := CapacityReservations.Find(ctx, tx, id)
	if err != nil || !ok {
		return err
	}
	switch now := tx.Now(); {
	case reservationDue(&r) > now.UnixMilli():
	case !r.Ongoing():
		return CapacityReservations.Delete(ctx, tx, r)
	case r.End.IsZero() || now.UnixMilli() < r.End.UnixMilli():
		r.State = cloud.ReservationActive
		err = CapacityReservations.Put(ctx, tx, r)
	default:
		if err = EndCapacityReservation(ctx, tx, &r, cloud.ReservationExpired); err == nil && r.Block {
			err = endBlockInstances(ctx, tx, &r)
		}
	}
	if err != nil {
		return err
	}
	return adoptInstances(ctx, tx, &r)
}

var instancesTargeting = Instances.Where(
	"account_id = ? AND +state <> 'terminated' AND json_valid(body) AND body ->> '$.Reserved.Target' = ?")

// endBlockInstances terminates the instances of a Capacity Block, also those that are stopped or protected.
func endBlockInstances(ctx context.Context, tx store.Tx, r *cloud.CapacityReservation) error {
	all, err := Instances.Query(ctx, tx, instancesTargeting, r.AccountID, r.ID)
	for k := range all {
		why := &cloud.StateReason{Code: "Server.ScheduledStop",
			Message: "Server.ScheduledStop: Terminated because its Capacity Block " + r.ID + " has ended"}
		if err := EndInstance(ctx, tx, &all[k], why); err != nil {
			return err
		}
	}
	return err
}

var reservationsBreached = CapacityReservations.Where("missing > 0")

// ReservationsBreached returns the reservations, of all accounts, that have slots which no node provides.
func ReservationsBreached(ctx context.Context, rx store.Rx) ([]cloud.CapacityReservation, error) {
	return CapacityReservations.Query(ctx, rx, reservationsBreached)
}

// checkReservations compares the slots with their reservations, their instances and the sums of their nodes.
func checkReservations(ctx context.Context, rx store.Rx) ([]string, error) {
	return rx.Column(ctx, `SELECT 'the slots of the Capacity Reservation ' || r.id || ' do not add up'
		FROM capacity_reservation r WHERE json_valid(r.body) AND
			(iif(r.state IN ('scheduled', 'active'), r.body ->> 'Count', 0), r.idle_cpus) <> (
			SELECT COUNT(*), IFNULL(SUM(cpus * (instance_id = '')), 0) FROM capacity_slot WHERE reservation_id = r.id)
		UNION ALL
		SELECT 'the recorded reserved capacity of node ' || u.node || ' differs from its slots' FROM node_use u
		WHERE (u.reserved_cpus, u.reserved_memory_mib, u.reserved_disk_gib) <> (
			SELECT IFNULL(SUM(vacant * cpus), 0), IFNULL(SUM(vacant * memory_mib), 0),
				IFNULL(SUM(iif(vacant, disk_gib, spare_gib)), 0) FROM capacity_slot WHERE node = u.node AND node <> '')
		UNION ALL
		SELECT 'the instance ' || i.id || ' has no slot in its Capacity Reservation ' || i.capacity_reservation
		FROM instance i WHERE i.capacity_reservation <> '' AND NOT EXISTS (SELECT 1 FROM capacity_slot
			WHERE reservation_id = i.capacity_reservation AND instance_id = i.id)
		UNION ALL
		SELECT 'a slot of the Capacity Reservation ' || s.reservation_id || ' does not match its instance'
		FROM capacity_slot s LEFT JOIN instance i ON i.id = s.instance_id
		WHERE i.capacity_reservation <> s.reservation_id
			OR s.vacant = IFNULL(i.cpus > 0 AND s.node <> '' AND s.node IN (i.node, i.next_node), 0)
		LIMIT 20`)
}
