package linux

import (
	"errors"
	"fmt"
	"os"

	"golang.org/x/sys/unix"
)

// Probe asks the guest of a port n times for its addresses, with ARP and neighbour discovery. No filter of the VPC
// applies. The answers show in Stats.
func (f *Fabric) Probe(id string, n int) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.closed {
		return errClosed
	}
	r := f.byPort[id]
	if r == nil {
		return fmt.Errorf("probe port %s: the port is not on any router", id)
	}
	if err := r.probe(id, n); err != nil {
		return fmt.Errorf("probe port %s: %w", id, err)
	}
	return nil
}

func (r *router) probe(id string, n int) (err error) {
	tap, plugged := r.taps[id]
	if !plugged {
		return errors.New("no tap device")
	}
	lease, ok := r.lease(r.ports[id])
	if !ok {
		return errors.New("its subnet is not known")
	}
	if r.probes == nil {
		if err := r.ns.Do(func() (err error) { r.probes, err = openProbeSocket(); return err }); err != nil {
			return err
		}
	}
	to := &unix.SockaddrLinklayer{Ifindex: int(tap)}
	for _, frame := range lease.Probes() {
		for range n {
			// ENOBUFS is a full queue: the guest takes no frames, which is what the caller wants to find out.
			if err := unix.Sendto(int(r.probes.Fd()), frame, unix.MSG_DONTWAIT, to); err != nil && err != unix.ENOBUFS {
				return err
			}
		}
	}
	return nil
}

// openProbeSocket returns a packet socket that receives nothing. It bypasses the taps' queueing disciplines, where the
// frames for one dead guest would use up its buffer.
func openProbeSocket() (*os.File, error) {
	fd, err := unix.Socket(unix.AF_PACKET, unix.SOCK_RAW|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return nil, err
	}
	f := os.NewFile(uintptr(fd), "probes")
	if err := unix.SetsockoptInt(fd, unix.SOL_PACKET, unix.PACKET_QDISC_BYPASS, 1); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return f, nil
}
