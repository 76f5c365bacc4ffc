package ec2

import (
	"cmp"
	"context"
	"encoding/binary"
	"math/bits"
	"net/netip"
	"slices"

	"eucad/store"
	"eucad/store/cloud"
)

// A pool tells which IPv4 addresses of a range are taken: a bit each, in the
// memory of the writer, which is the only one that needs it. So it costs no
// search of the store to find a free one, nor that there is none: a /16 is 1,024
// numbers to look at.
type pool struct {
	first uint32 // the address of the first bit
	size  uint64 // how many there are
	taken []uint64
	kept  []uint64 // those that only who names them gets; nil for none
	free  int
	next  uint64 // where pick begins to look
}

// keep has pick return no address of p.
func (o *pool) keep(p netip.Prefix) {
	if o.kept == nil {
		o.kept = make([]uint64, len(o.taken))
	}
	b := p.Masked().Addr().As4()
	first := uint64(binary.BigEndian.Uint32(b[:]) - o.first)
	for i := first; i < min(first+1<<(32-p.Bits()), o.size); i++ {
		o.kept[i/64] |= 1 << (i % 64)
	}
}

// newPool returns a pool of the addresses of p but for the first head and the last tail ones.
func newPool(p netip.Prefix, head, tail uint32) *pool {
	base := p.Masked().Addr().As4()
	size := uint64(1) << (32 - p.Bits())
	o := &pool{first: binary.BigEndian.Uint32(base[:]), taken: make([]uint64, (size+63)/64), free: int(size)}
	for i := size; i < uint64(len(o.taken))*64; i++ { // what fills the last number up
		o.taken[i/64] |= 1 << (i % 64)
	}
	for i := range min(uint64(head), size) {
		o.putAt(i, true)
	}
	for i := range min(uint64(tail), size) {
		o.putAt(size-1-i, true)
	}
	o.size, o.next = size, randN(size)
	return o
}

// put notes whether ip is taken, if it is one of the pool's.
func (o *pool) put(ip netip.Addr, taken bool) {
	if !ip.Is4() {
		return
	}
	b := ip.As4()
	if i := uint64(binary.BigEndian.Uint32(b[:]) - o.first); i < o.size {
		o.putAt(i, taken)
	}
}

// isFree reports whether the pool knows that ip is free. o may be nil.
func (o *pool) isFree(ip netip.Addr) bool {
	if o == nil || !ip.Is4() {
		return false
	}
	b := ip.As4()
	i := uint64(binary.BigEndian.Uint32(b[:]) - o.first)
	return i < o.size && o.taken[i/64]&(1<<(i%64)) == 0
}

func (o *pool) putAt(i uint64, taken bool) {
	word, bit := &o.taken[i/64], uint64(1)<<(i%64)
	if (*word&bit != 0) == taken {
		return
	}
	if *word ^= bit; taken {
		o.free--
	} else {
		o.free++
	}
}

// pick returns a free address, or the zero Addr. It goes around, so that an address
// which was given back rests: others' names and connections may lead there still.
func (o *pool) pick() netip.Addr {
	if o.free <= 0 {
		return netip.Addr{}
	}
	at, low := o.next/64, o.next%64
	for range len(o.taken) + 1 { // where it starts is looked at twice: from there on, and from its beginning on
		none := o.taken[at]
		if o.kept != nil {
			none |= o.kept[at]
		}
		if free := ^none >> low << low; free != 0 {
			i := at*64 + uint64(bits.TrailingZeros64(free))
			o.next = (i + 1) % o.size
			var b [4]byte
			binary.BigEndian.PutUint32(b[:], o.first+uint32(i))
			return netip.AddrFrom4(b)
		}
		at, low = (at+1)%uint64(len(o.taken)), 0
	}
	return netip.Addr{}
}

// pools are those that the writer has made: a private one for each subnet, and
// one for each public range.
type pools struct {
	private map[string]*pool // by subnet
	public  map[netip.Prefix]*pool
	size    int     // of the private ones, in numbers
	claims  []claim // of the open transaction
}

// A claim is an address that somebody took or gave back.
type claim struct {
	subnet string // "": it is a public one
	ip     netip.Addr
	taken  bool

	forgotten bool // it has no address, and records a call of forget
}

// maxPools bounds the private pools, in numbers: 16 MiB. When there are more, all go.
const maxPools = 2 << 20

// allPools stands for all subnets and all public ranges.
const allPools = "*"

// forget drops the pool of a subnet, or allPools, after a change that claims do not describe. A rollback drops it
// again, because it may have been refilled since.
func (p *pools) forget(subnet string) {
	p.claims = append(p.claims, claim{subnet: subnet, forgotten: true})
	p.drop(subnet)
}

func (p *pools) drop(subnet string) {
	if subnet == allPools {
		*p = pools{claims: p.claims}
	} else if o := p.private[subnet]; o != nil {
		p.size -= len(o.taken)
		delete(p.private, subnet)
	}
}

// claim notes that an address was taken or given back.
func (p *pools) claim(subnet string, ip netip.Addr, taken bool) {
	c := claim{subnet: subnet, ip: ip, taken: taken}
	p.claims = append(p.claims, c)
	p.put(c)
}

func (p *pools) put(c claim) {
	if c.subnet != "" {
		if o := p.private[c.subnet]; o != nil {
			o.put(c.ip, c.taken)
		}
		return
	}
	for _, o := range p.public {
		o.put(c.ip, c.taken)
	}
}

// rollBack undoes all claims but the first keep.
func (p *pools) rollBack(keep int) {
	for _, c := range slices.Backward(p.claims[keep:]) {
		if c.forgotten {
			p.drop(c.subnet)
			continue
		}
		c.taken = !c.taken
		p.put(c)
	}
	p.claims = p.claims[:keep]
}

// claimPublic keeps the public pools as the addresses are.
func claimPublic(_ context.Context, tx store.Tx, w store.Writing, a *cloud.Address) error {
	if w != store.Replacing {
		stateOf(tx).pools.claim("", a.IP, w == store.Adding)
	}
	return nil
}

// fill notes what a SELECT says is taken.
func fill(ctx context.Context, tx store.Tx, o *pool, query string, args ...any) error {
	all, err := tx.Column(ctx, query, args...)
	if err != nil {
		return err
	}
	for _, s := range all {
		ip, err := netip.ParseAddr(s)
		if err != nil {
			return err
		}
		o.put(ip, true)
	}
	return nil
}

// publicPool returns the pool of a public range.
func publicPool(ctx context.Context, tx store.Tx, p netip.Prefix) (*pool, error) {
	all := &stateOf(tx).pools
	if o := all.public[p]; o != nil {
		return o, nil
	}
	o := newPool(p, 1, 1)
	if err := cmp.Or(fill(ctx, tx, o, `SELECT ip FROM address`), keepHostsAddresses(ctx, tx, o)); err != nil {
		return nil, err
	}
	if all.public == nil {
		all.public = map[netip.Prefix]*pool{}
	}
	all.public[p] = o
	return o, nil
}

// privatePool returns the pool of a subnet.
func privatePool(ctx context.Context, tx store.Tx, s cloud.Subnet) (*pool, error) {
	all := &stateOf(tx).pools
	if o := all.private[s.ID]; o != nil {
		return o, nil
	}
	o := newPool(s.CIDR, cloud.ReservedHead, cloud.ReservedTail)
	if err := fill(ctx, tx, o, `SELECT ip FROM private_address WHERE vpc_id = ? AND subnet_id = ?`, s.VpcID,
		s.ID); err != nil {
		return nil, err
	}
	for _, r := range s.Reservations {
		if r.CIDR.Addr().Is4() {
			o.keep(r.CIDR)
		}
	}
	if all.size += len(o.taken); all.size > maxPools || all.private == nil {
		all.private, all.size = map[string]*pool{}, len(o.taken)
	}
	all.private[s.ID] = o
	return o, nil
}
