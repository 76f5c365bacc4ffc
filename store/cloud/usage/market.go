package usage

import (
	"cmp"
	"strings"
)

// The markets in which compute capacity is bought.
const (
	OnDemand            = "on-demand"
	Spot                = "spot"
	CapacityReservation = "reservation"
	CapacityBlock       = "capacity-block"
	DedicatedHost       = "dedicated-host"
)

// Reserved describes a Capacity Reservation, a Capacity Block or a Dedicated Host.
type Reserved struct {
	Market          string
	Type, Zone      string // for a host, Type is its instance family
	CPUs, MemoryMiB int    // of one slot
	Devices         int    // likewise

	Slots   int64  // promised at this moment, in use or not: 0 unless active, and 1 for a host
	Missing int64  // the part of Slots that no node in service provides
	Cause   string // why slots are missing, for operators
}

// Event returns the event that meters r.
func (r Reserved) Event() Event {
	e := Event{N: r.Slots, Kind: Kind{What: Reservation, Market: r.Market, Type: r.Type, Zone: r.Zone, CPUs: r.CPUs,
		MemoryMiB: r.MemoryMiB, Devices: r.Devices}}
	if r.Market == DedicatedHost {
		e.What = Host
	}
	if e.Missing = min(r.Missing, r.Slots); e.Missing > 0 {
		e.Cause = r.Cause
	}
	return e
}

// Hourly returns the list price of one hour of a running instance, including its vCPUs, memory and devices.
// The market is OnDemand, CapacityReservation or CapacityBlock.
func (p *Prices) Hourly(market, instanceType, zone string, cpus, memoryMiB, devices int) float64 {
	of := func(what string) float64 {
		price, _ := p.listed(Kind{What: what, Market: market, Type: instanceType, Zone: zone, State: Running})
		return price
	}
	return of(Instance) + float64(cpus)*of(VCPU) + float64(memoryMiB)/1024*of(Memory) + float64(devices)*of(Device)
}

// Of returns the price of one Unit. It is 0 for usage that is paid for in another way.
func (p *Prices) Of(k Kind) float64 {
	price, listed := p.listed(k)
	runs := !k.reserved() && k.State == Running
	switch {
	case k.What == Reservation && (k.Market == CapacityBlock || !listed && k.State == Idle):
		return p.Hourly(k.Market, k.Type, k.Zone, k.CPUs, k.MemoryMiB, k.Devices)
	case k.Quoted, runs && k.Market == CapacityBlock:
		return 0
	case runs && k.Market == DedicatedHost && p.listsHostOf(k):
		return 0 // without a price for the host, allocating it must not make its instances free
	}
	return price
}

// listsHostOf reports whether an entry matches the Dedicated Host on which an instance runs.
func (p *Prices) listsHostOf(instance Kind) bool {
	family, _, _ := strings.Cut(instance.Type, ".")
	_, ok := p.listed(Kind{What: Host, Market: DedicatedHost, Type: family, Zone: instance.Zone, State: InUse})
	return ok
}

// Cost returns what a use costs.
func (p *Prices) Cost(u Use) float64 { return u.Amount*p.Of(u.Kind) + u.Charge }

// MarketName returns the market of compute capacity, and "" for other usage.
func (k Kind) MarketName() string {
	if k.What == Instance || k.What == VCPU || k.What == Memory || k.What == Device {
		return cmp.Or(k.Market, OnDemand)
	}
	return k.Market
}

func (k Kind) reserved() bool { return k.What == Reservation || k.What == Host }

func (k Kind) runsSpot() bool { return k.Market == Spot && k.State == Running }

// occupy moves an instance into a reservation or a Dedicated Host, or out of it if id is "".
func (l *Ledger) occupy(it *Item, id string) {
	if it.In == id {
		return
	}
	add := func(id string, n int64) {
		if id == "" {
			return
		}
		if reserved := l.Items[id]; reserved != nil {
			l.settle(id, reserved, false)
		}
		if l.Occupants == nil {
			l.Occupants = map[string]int64{}
		}
		if l.Occupants[id] += n; l.Occupants[id] <= 0 {
			delete(l.Occupants, id)
		}
	}
	add(it.In, -1)
	add(id, 1)
	it.In = id
}

// bookReserved books the slots of a reservation as in use or idle. Nobody pays for idle slots that are missing.
func (l *Ledger) bookReserved(id string, it *Item, from, to int64) {
	book := func(state string, slots int64) {
		if s := (Series{it.Kind, it.Tags}); slots > 0 {
			s.State = state
			l.book(it.Account, s, from, float64(slots)*float64(to-from))
		}
	}
	used := min(l.Occupants[id], it.N)
	book(InUse, used)
	book(Idle, it.N-used-it.Missing)
}

// A SpotPool is the instances that share a Spot price.
type SpotPool struct{ Zone, Type string }

// bookSpot books a running Spot instance. Until its pool has a price, the price list applies.
func (l *Ledger) bookSpot(account string, s Series, from, to int64) {
	var price float64
	price, s.Quoted = l.SpotPrices[SpotPool{s.Zone, s.Type}]
	sheet, hour := l.sheet(account, from)
	line := sheet.line(s)
	line.Hours[hour] += float64(to - from)
	if s.Quoted {
		line.charge(hour, price*float64(to-from)/float64(hourMS))
	}
}

func (l *Ledger) setSpotPrice(pool SpotPool, price float64) {
	for id := range l.spotItems(pool) {
		if it := l.Items[id]; it != nil && it.Kind.runsSpot() {
			l.settle(id, it, false)
		} else {
			delete(l.spot[pool], id)
		}
	}
	if l.SpotPrices == nil {
		l.SpotPrices = map[SpotPool]float64{}
	}
	l.SpotPrices[pool] = price
}

// spotItems returns the ids of the running instances of a pool, and of some that no longer run. The index is built on
// first use, so that frequent price changes do not each scan all items.
func (l *Ledger) spotItems(pool SpotPool) map[string]bool {
	if l.spot == nil {
		l.spot = map[SpotPool]map[string]bool{}
		for id, it := range l.Items {
			l.indexSpot(id, it)
		}
	}
	return l.spot[pool]
}

func (l *Ledger) indexSpot(id string, it *Item) {
	if l.spot == nil || !it.Kind.runsSpot() {
		return
	}
	pool := SpotPool{it.Kind.Zone, it.Kind.Type}
	if l.spot[pool] == nil {
		l.spot[pool] = map[string]bool{}
	}
	l.spot[pool][id] = true
}
