// Package boot has PCs on a network boot from it (PXE): DHCP tells their firmware to fetch iPXE by TFTP,
// and iPXE where its script is.
package boot

import (
	"context"
	"fmt"
	"io"
	"io/fs"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/insomniacslk/dhcp/dhcpv4"
	"github.com/insomniacslk/dhcp/dhcpv4/server4"
	"github.com/insomniacslk/dhcp/iana"
	"github.com/pin/tftp/v3"
	"golang.org/x/sync/errgroup"

	"eucad/store/base/distro"
)

// A Server answers on one device. Its fields are set before it serves.
type Server struct {
	Device  string
	Addr    netip.Prefix // ours there, and the network
	Loaders string       // directory with iPXE's BIOSLoader and UEFILoader

	// Find says what a machine gets. Without an address it is left to the network's own DHCP server, and
	// only told what to boot (proxy DHCP); without a script, to its disk.
	Find func(net.HardwareAddr) (address netip.Addr, script string)
}

// The files of iPXE that use the firmware's own driver of the network card.
const (
	BIOSLoader = "undionly.kpxe"
	UEFILoader = "snponly.efi"
)

const (
	tftpPort  = 69
	proxyPort = 4011 // where firmware asks again that got its address from another (PXE 2.1, section 2.2.3)
	leaseTime = time.Hour
	pxeClass  = "PXEClient"
)

// Serve answers until ctx ends.
func (s *Server) Serve(ctx context.Context) error {
	g, ctx := errgroup.WithContext(ctx)
	for _, port := range []int{dhcpv4.ServerPort, proxyPort, tftpPort} {
		g.Go(func() error {
			c, err := server4.NewIPv4UDPConn(s.Device, &net.UDPAddr{Port: port})
			if err != nil {
				return fmt.Errorf("listen on port %d of %s: %w", port, s.Device, err)
			}
			defer c.Close()
			if port == tftpPort {
				return s.serveTFTP(ctx, c)
			}
			defer context.AfterFunc(ctx, func() { c.Close() })()
			if err := s.serveDHCP(c, port); ctx.Err() == nil {
				return err
			}
			return nil
		})
	}
	return g.Wait()
}

func (s *Server) serveTFTP(ctx context.Context, c net.PacketConn) error {
	server := tftp.NewServer(func(name string, to io.ReaderFrom) error {
		name = strings.TrimSuffix(name, "\xff") // which some firmware adds
		if name = strings.TrimLeft(name, "/"); name != BIOSLoader && name != UEFILoader {
			return fs.ErrNotExist
		}
		f, err := os.Open(filepath.Join(s.Loaders, name))
		if err != nil && name == UEFILoader {
			f, err = os.Open(filepath.Join(s.Loaders, distro.Host().Get("ipxe-efi")))
		}
		if err != nil {
			return err
		}
		defer f.Close()
		_, err = to.ReadFrom(f)
		return err
	}, nil)
	defer context.AfterFunc(ctx, server.Shutdown)()
	return server.Serve(c)
}

func (s *Server) serveDHCP(c net.PacketConn, port int) error {
	for b := make([]byte, 1500); ; {
		n, from, err := c.ReadFrom(b)
		if err != nil {
			return err
		}
		answer := s.answer(b[:n], port)
		if answer == nil {
			continue
		}
		if port != proxyPort { // it has no address yet
			from = &net.UDPAddr{IP: net.IPv4bcast, Port: dhcpv4.ClientPort}
		}
		_, _ = c.WriteTo(answer.ToBytes(), from) // it asks again
	}
}

// answer returns what is said to a packet that came to a port; nil for nothing. Only who boots from the
// network hears anything.
func (s *Server) answer(packet []byte, port int) *dhcpv4.DHCPv4 {
	in, err := dhcpv4.FromBytes(packet)
	if err != nil || in.OpCode != dhcpv4.OpcodeBootRequest || len(in.ClientHWAddr) != 6 ||
		!strings.HasPrefix(in.ClassIdentifier(), pxeClass) || loaderOf(in) == "" {
		return nil
	}
	own := net.IP(s.Addr.Addr().AsSlice())
	address, script := s.Find(in.ClientHWAddr)
	kind := dhcpv4.MessageTypeAck
	switch {
	case script == "":
		return nil
	case in.MessageType() == dhcpv4.MessageTypeDiscover:
		kind = dhcpv4.MessageTypeOffer
	case in.MessageType() != dhcpv4.MessageTypeRequest:
		return nil
	case port != proxyPort && (!address.IsValid() || !own.Equal(in.ServerIdentifier())): // it asks another
		return nil
	}
	out, err := dhcpv4.NewReplyFromRequest(in, dhcpv4.WithMessageType(kind), dhcpv4.WithServerIP(own),
		dhcpv4.WithOption(dhcpv4.OptServerIdentifier(own)),
		dhcpv4.WithOptionCopied(in, dhcpv4.OptionClientMachineIdentifier))
	if err != nil {
		return nil
	}
	if out.BootFileName = loaderOf(in); slices.Contains(in.UserClass(), "iPXE") && speaksHTTP(in) {
		out.BootFileName = script
	}
	if address.IsValid() && port != proxyPort {
		out.YourIPAddr = address.AsSlice()
		out.UpdateOption(dhcpv4.OptSubnetMask(net.CIDRMask(s.Addr.Bits(), 32)))
		out.UpdateOption(dhcpv4.OptIPAddressLeaseTime(leaseTime))
		return out
	}
	out.UpdateOption(dhcpv4.OptClassIdentifier(pxeClass))
	if loaderOf(in) == BIOSLoader { // it is to fetch the file at once; UEFI would take this for a menu
		const discoveryControl, useBootFile, end = 6, 8, 255
		out.UpdateOption(dhcpv4.OptGeneric(dhcpv4.OptionVendorSpecificInformation,
			[]byte{discoveryControl, 1, useBootFile, end}))
	}
	return out
}

// loaderOf returns the file for a machine's firmware (RFC 4578), "" when it is no PC's.
func loaderOf(in *dhcpv4.DHCPv4) string {
	switch arch := iana.Archs(in.ClientArch()); {
	case arch.Contains(iana.EFI_X86_64), arch.Contains(iana.EFI_BC):
		return UEFILoader
	case len(arch) == 0, arch.Contains(iana.INTEL_X86PC):
		return BIOSLoader
	}
	return ""
}

// speaksHTTP reports whether an iPXE does: those in the ROMs of cards may not.
func speaksHTTP(in *dhcpv4.DHCPv4) bool {
	const http = 19 // among iPXE's own options
	features := dhcpv4.Options{}
	return features.FromBytes(in.Options.Get(dhcpv4.OptionEtherboot)) == nil && features[http] != nil
}
