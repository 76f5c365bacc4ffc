package agent

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"os"
	"time"
	"unsafe"

	"github.com/google/uuid"
	"github.com/jsimonetti/rtnetlink/v2"
	"golang.org/x/sys/unix"

	"eucad/hyper/control"
	"eucad/net/dhcp/dhclient"
)

// The pack base links to these from /etc.
const (
	bundleFile   = "/run/ca-bundle.crt"
	hostsFile    = "/run/hosts"
	passwdFile   = "/run/passwd"
	resolverFile = "/run/resolv.conf"
)

const (
	cloudCAFile = "/run/cloud-ca.crt"
	bootIDFile  = "/run/boot_id"

	minEntropy = 32
	leaseWait  = time.Minute
)

// trustVariables also reach the libraries that bring their own list of CAs.
var trustVariables = map[string]string{"SSL_CERT_FILE": bundleFile, "AWS_CA_BUNDLE": bundleFile,
	"REQUESTS_CA_BUNDLE": bundleFile, "NODE_EXTRA_CA_CERTS": cloudCAFile}

func configure(id control.Identity, s service) error {
	if err := reseed(id.Entropy); err != nil {
		return fmt.Errorf("reseed the kernel's generator: %w", err)
	}
	err := errors.Join(
		setClock(id.Time),
		unix.Sethostname([]byte(id.Hostname)),
		write(hostsFile, "127.0.0.1 localhost "+id.Hostname+"\n"),
		trust(id.CA),
		write(bootIDFile, uuid.NewString()+"\n"),
		bind(bootIDFile, "/proc/sys/kernel/random/boot_id"),
		prepareLinks(id.MAC),
	)
	if err != nil {
		return err
	}
	return s.start(id)
}

func setClock(t time.Time) error {
	return unix.ClockSettime(unix.CLOCK_REALTIME, new(unix.NsecToTimespec(t.UnixNano())))
}

// trust writes the files that trustVariables name.
func trust(cloudCA string) error {
	public, err := os.ReadFile("/etc/ssl/public.crt")
	return errors.Join(err, write(cloudCAFile, cloudCA), write(bundleFile, cloudCA+"\n"+string(public)))
}

// reseed makes the kernel's random numbers differ from those of all other clones, at once.
func reseed(entropy []byte) error {
	if len(entropy) < minEntropy {
		return fmt.Errorf("got %d bytes of entropy, and need %d", len(entropy), minEntropy)
	}
	f, err := os.Open("/dev/urandom")
	if err != nil {
		return err
	}
	defer f.Close()
	info := binary.NativeEndian.AppendUint32(nil, uint32(len(entropy)*8)) // struct rand_pool_info
	info = append(binary.NativeEndian.AppendUint32(info, uint32(len(entropy))), entropy...)
	return errors.Join(ioctl(f, unix.RNDADDENTROPY, unsafe.Pointer(&info[0])), ioctl(f, unix.RNDRESEEDCRNG, nil))
}

func ioctl(f *os.File, request uintptr, arg unsafe.Pointer) error {
	if _, _, errno := unix.Syscall(unix.SYS_IOCTL, f.Fd(), request, uintptr(arg)); errno != 0 {
		return fmt.Errorf("ioctl %#x on %s: %w", request, f.Name(), errno)
	}
	return nil
}

// prepareLinks sets loopback up, and replaces the template's MAC address.
func prepareLinks(mac string) error {
	address, err := net.ParseMAC(mac)
	if err != nil {
		return err
	}
	c, err := rtnetlink.Dial(nil)
	if err != nil {
		return err
	}
	defer c.Close()
	const loopback = 1
	err = errors.Join(c.Link.Set(&rtnetlink.LinkMessage{Index: loopback, Flags: unix.IFF_UP, Change: unix.IFF_UP}),
		c.Link.Set(&rtnetlink.LinkMessage{Attributes: &rtnetlink.LinkAttributes{Name: dhclient.Device, Address: address}}))
	if err != nil {
		return fmt.Errorf("prepare the network interfaces: %w", err)
	}
	return nil
}

// joinNetwork configures the first interface for good, because its address never changes.
func joinNetwork() (mtu int, _ error) {
	ctx, cancel := context.WithTimeout(context.Background(), leaseWait)
	defer cancel()
	lease, err := dhclient.Configure(ctx)
	for err != nil && ctx.Err() == nil { // the host may still be setting up the guest's port
		time.Sleep(retryEvery)
		lease, err = dhclient.Configure(ctx)
	}
	if err != nil {
		return 0, err
	}
	var text string
	for _, a := range lease.Resolvers {
		text += fmt.Sprintln("nameserver", a)
	}
	if lease.Domain != "" {
		text += fmt.Sprintln("search", lease.Domain)
	}
	return lease.MTU, write(resolverFile, text)
}
