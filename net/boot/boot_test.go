package boot

import (
	"net"
	"net/netip"
	"testing"

	"github.com/insomniacslk/dhcp/dhcpv4"
	"github.com/insomniacslk/dhcp/iana"
)

func server(address string) *Server {
	a, _ := netip.ParseAddr(address)
	return &Server{Addr: netip.MustParsePrefix("10.0.0.1/24"),
		Find: func(net.HardwareAddr) (netip.Addr, string) { return a, "script" }}
}

func packet(kind dhcpv4.MessageType, class string, more ...dhcpv4.Option) []byte {
	p, _ := dhcpv4.New(dhcpv4.WithHwAddr(net.HardwareAddr{2, 0, 0, 0, 0, 1}), dhcpv4.WithMessageType(kind))
	for _, o := range append(more, dhcpv4.OptClassIdentifier(class)) {
		p.UpdateOption(o)
	}
	return p.ToBytes()
}

// Real firmware is in scripts/e2e. Here is who must hear nothing, and what QEMU has no firmware for.
func TestAnswers(t *testing.T) {
	const discover, request = dhcpv4.MessageTypeDiscover, dhcpv4.MessageTypeRequest
	for _, tt := range []struct {
		name, address string
		packet        []byte
		want          string
	}{
		{"a card's own ROM", "10.0.0.9", packet(discover, pxeClass), "10.0.0.9 undionly.kpxe"},
		{"beside another server", "", packet(discover, pxeClass), "0.0.0.0 undionly.kpxe"},
		{"an iPXE without HTTP", "", packet(discover, pxeClass, dhcpv4.OptUserClass("iPXE")), "0.0.0.0 undionly.kpxe"},
		{"a laptop", "10.0.0.9", packet(discover, "MSFT 5.0"), ""},
		{"no PC", "10.0.0.9", packet(discover, pxeClass, dhcpv4.OptClientArch(iana.EFI_ARM64)), ""},
		{"who asks another", "10.0.0.9", packet(request, pxeClass, dhcpv4.OptServerIdentifier(net.IP{10, 0, 0, 2})), ""},
	} {
		got := ""
		if a := server(tt.address).answer(tt.packet, dhcpv4.ServerPort); a != nil {
			got = a.YourIPAddr.String() + " " + a.BootFileName
		}
		if got != tt.want {
			t.Errorf("%s: %q, want %q", tt.name, got, tt.want)
		}
	}
}

func FuzzAnswer(f *testing.F) {
	f.Add(packet(dhcpv4.MessageTypeDiscover, pxeClass, dhcpv4.OptUserClass("iPXE")))
	f.Fuzz(func(t *testing.T, b []byte) {
		if a := server("10.0.0.9").answer(b, dhcpv4.ServerPort); a != nil {
			if _, err := dhcpv4.FromBytes(a.ToBytes()); err != nil {
				t.Error(err)
			}
		}
	})
}
