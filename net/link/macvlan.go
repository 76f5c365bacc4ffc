package link

import (
	"fmt"

	"github.com/jsimonetti/rtnetlink/v2"
	"github.com/jsimonetti/rtnetlink/v2/driver"
)

// Macvlan gives the namespace inside a device with its own MAC on the network of parent. It reaches neither parent
// itself nor parent's other macvlans, and the kernel deletes it with parent.
func (c *Conn) Macvlan(name string, parent Device, inside *NS) error {
	m := &rtnetlink.LinkMessage{Attributes: &rtnetlink.LinkAttributes{
		Name: name, NetNS: rtnetlink.NetNSForFD(uint32(inside.FD())),
		Type: parent.Index, // rtnetlink's name for IFLA_LINK
		Info: &rtnetlink.LinkInfo{Kind: "macvlan", Data: &driver.Macvlan{Mode: new(driver.MacvlanModePrivate)}},
	}}
	if err := effect("make", name, func() error { return c.rt.Link.New(m) }); err != nil {
		return fmt.Errorf("create a macvlan on %s: %w", parent.Name, err)
	}
	far, err := inside.Dial()
	if err != nil {
		return err
	}
	defer far.Close()
	note := &rtnetlink.LinkMessage{Attributes: &rtnetlink.LinkAttributes{Name: name, Alias: new(parentNote(parent))}}
	if err := effect("note the parent of", name, func() error { return far.rt.Link.Set(note) }); err != nil {
		return fmt.Errorf("set the alias of %s: %w", name, err)
	}
	return nil
}

// IsOn reports whether Macvlan has made d on parent. It reads the alias, because rtnetlink misreads a macvlan's
// settings and then drops the attributes that follow them, IFLA_LINK among them.
func (d Device) IsOn(parent Device) bool { return d.Alias == parentNote(parent) }

func parentNote(parent Device) string { return fmt.Sprint("on device ", parent.Index) }
