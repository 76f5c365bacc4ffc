package plan

import (
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"eucad/hyper"
	"eucad/net/fabric"
	"eucad/store/cloud"
	"eucad/store/sql/rowjson"
)

// InstanceRows are the rows that make one machine.
type InstanceRows struct {
	Instance   cloud.Instance
	Interfaces []cloud.Interface
	Volumes    []cloud.Volume
	Addresses  []cloud.Address // of its interfaces
	Groups     []cloud.Group   // of its interfaces
	Subnets    []cloud.Subnet
	Vpc        cloud.Vpc
	GuestCA    string // in PEM, if the Vpc has AWSNames
	Tags       []cloud.Tag
}

// ShutdownTime is how long a guest has to shut down before its power is cut: for a stop, a
// reboot, a termination or a shutdown of its host. It is longer than the 90 s after which
// systemd gives up on a stuck service, so that such a guest still unmounts its disks.
const ShutdownTime = 2 * time.Minute

// maxQueues bounds those of a network card: more CPUs than that gain nothing by their own.
const maxQueues = 8

// NewMachine returns what the instance's node should make of it.
func NewMachine(s cloud.Site, r InstanceRows) Machine {
	i := r.Instance
	share := cloud.ShareOf(i.Type, i.CPUs, i.Devices.Model)
	cores, threads := i.Topology()
	m := Machine{
		Machine: hyper.Machine{
			ID: i.ID, UUID: i.UUID(), Power: power(i), Boot: i.Boot,
			CPUs: cores * threads, Threads: i.CPUOptions.Threads, MemoryMiB: i.MemoryMiB, PCI: i.PCI,
			UEFI: i.UEFI, Paravirtual: i.Paravirtual, Kernel: i.KernelHash, Initrd: i.RamdiskHash,
			TPM: i.TPM, SecureBoot: i.SecureBoot, Nested: i.Nested(),
			MaxDevices: i.GuestVolumes() + cloud.Type{CPUs: i.CPUs}.MaxInterfaces(),
			Shares:     hyper.Shares{CPU: share.CPU, DiskBytes: hyper.Pace(share.DiskBytes), DiskOps: hyper.Pace(share.DiskOps)},
		},
		VpcID: i.VpcID, Since: i.Since, To: i.Next(), Memory: memoryImage(r),
		Ended: i.Ending() && !i.Graceful,
	}
	if i.AwaitsVolumes() { // its node learns of the start afterwards
		m.Power, m.Boot = hyper.Cut, i.Boot-1
	}
	if !cloud.SharesCores(i.Type) {
		m.DedicatedCPUs = i.CPUs
	}
	switch {
	case m.Kernel != "" && i.Hypervisor == cloud.Xen:
		m.Cmdline = "root=/dev/xvda1 ro console=hvc0"
	case m.Kernel != "":
		m.Cmdline = "root=/dev/vda1 ro console=ttyS0"
	}
	m.Movable = !i.NoAutoRecovery && cloud.OnNetwork(r.Volumes)
	names := targets(&i)
	for n, mapping := range i.Volumes {
		if v, ok := find(r.Volumes, func(v cloud.Volume) bool { return v.ID == mapping.VolumeID }); ok {
			if v.Attachment == cloud.Detaching {
				if !v.Forced { // its server is about to refuse the guest, whose I/O must then fail rather than wait
					m.Leaving = append(m.Leaving, disk(names[n], v))
				}
				continue
			}
			m.Disks = append(m.Disks, disk(names[n], v))
			if !mapping.DeleteOnTermination && v.Pool != cloud.PoolNetwork {
				m.Keep = append(m.Keep, mapping.VolumeID)
			}
		}
	}
	slices.SortFunc(r.Interfaces, func(a, b cloud.Interface) int { return int(a.DeviceIndex - b.DeviceIndex) })
	for _, n := range r.Interfaces {
		m.Ports = append(m.Ports, n.ID)
		m.NICs = append(m.NICs, hyper.NIC{Tap: fabric.TapName(n.ID), MAC: n.MAC, Queues: min(m.CPUs, maxQueues)})
	}
	setHardware(&m.Machine, &i)
	if i.Service != nil {
		makeServiceGuest(&m, &i)
	} else if !m.Ended {
		m.Metadata = metadata(s, r)
		addGuestSetup(&m, &r)
		m.Meta = record(i)
		if i.NoCloud {
			m.Seed = hyper.NewSeed(i.ID, m.Metadata.Hostname, i.PublicKey, i.UserData)
		}
	}
	return m
}

// Arriving returns a machine that comes from another node as it is told where it comes to.
func (m Machine) Arriving(from string) Machine {
	m.From, m.To = from, ""
	m.Disks = slices.Clone(m.Disks)
	for n := range m.Disks {
		m.Disks[n].Epoch++ // of the lease that it comes with
	}
	return m
}

// power returns what an instance in its state should be doing.
func power(i cloud.Instance) hyper.Power {
	switch {
	case i.State == cloud.Pending || i.State == cloud.Running:
		return hyper.On
	case i.State == cloud.Stopping && !i.Cut, i.Graceful:
		return hyper.Off
	}
	return hyper.Cut
}

func disk(name string, v cloud.Volume) hyper.Disk {
	d := hyper.Disk{ID: v.ID, Format: "qcow2", Base: v.Hash, SizeBytes: v.SizeGiB << 30, Target: name}
	d.MustExist = v.Pool == cloud.PoolNode && v.Type != cloud.InstanceStore // no such volume is created any more
	if v.Pool == cloud.PoolNetwork {
		bytes, ops := v.Paces()
		d.Format, d.Base, d.Epoch, d.Server = "raw", v.Content(), v.Epoch, v.Server
		if d.Encrypted, d.PlainBase = v.Encrypted, v.PlainBase; v.MultiAttach {
			d.Lease = v.Lease()
		}
		d.Bytes, d.Ops = hyper.Pace(bytes), hyper.Pace(ops)
	}
	return d
}

// spareTargets is where the places of disks begin that no device name of EC2's stands for: vdea.
const spareTargets = 5 * 26

// targets returns the names of an instance's disks. A guest of Xen sees no serial numbers, so
// there they follow the device names, as on EC2: /dev/sdf is xvdf, unless another disk is.
func targets(i *cloud.Instance) (names []string) {
	for n, m := range i.Volumes {
		name := target(m.At(n))
		if i.Hypervisor == cloud.Xen {
			_, letters, _ := strings.Cut(path.Base(m.Device), "d")
			if name = "vd" + strings.TrimRight(letters, "0123456789"); n == 0 {
				name = target(0)
			}
			for at := spareTargets + m.At(n); slices.Contains(names, name); at++ {
				name = target(at)
			}
		}
		names = append(names, name)
	}
	return names
}

// target returns the name of a guest's disk, as Linux counts: vda to vdz, vdaa, ….
func target(at int) string { return "vd" + hyper.DiskLetters(at) }

// NewStray returns what a node is told of an instance that was taken from it:
// its copy is over.
func NewStray(s cloud.Stray) Machine {
	return Machine{
		Machine: hyper.Machine{ID: s.InstanceID, UUID: cloud.UUIDOf(s.InstanceID), Power: hyper.Cut},
		VpcID:   s.VpcID, Ports: s.Interfaces, Ended: true,
	}
}

// usualRecord is enough bytes for the record of an instance with one volume and no key pair.
const usualRecord = 1024

// record is what is kept with the domain, so that a lost store can be rebuilt
// from the nodes.
func record(i cloud.Instance) []byte {
	i.UserData, i.SealedData = nil, nil // may hold secrets, and is large
	i.GuestCPU = ""                     // the node reports it
	b, err := rowjson.Append(make([]byte, 0, usualRecord), &i)
	if err != nil {
		panic(fmt.Sprintf("cannot encode instance %s as JSON: %v", i.ID, err)) // only plain fields
	}
	return b
}

func find[T any](s []T, is func(T) bool) (T, bool) {
	if i := slices.IndexFunc(s, is); i >= 0 {
		return s[i], true
	}
	var zero T
	return zero, false
}
