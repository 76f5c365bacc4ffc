package ec2

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"eucad/store"
	"eucad/store/cloud"
)

// InstanceItem is a terminated instance. It keeps its ID, from which its TPM's key and its guest's UUID derive.
var InstanceItem = store.Item{Noun: "instance", Table: Instances, Rebuilt: true,
	Note: "It is stopped, and has no instance profile, public address, further interfaces or instance store."}

// A SavedInstance is what a backup has of an instance, apart from its volumes.
type SavedInstance struct {
	cloud.Instance
	primary cloud.Interface
	tags    []cloud.Tag
	tpm     TPM
	nvram   []byte
}

// ReadSavedInstance reads an instance from a backup's store.
func ReadSavedInstance(ctx context.Context, backup store.Rx, id string) (s *SavedInstance, err error) {
	s = &SavedInstance{}
	if s.Instance, _, err = Instances.Find(ctx, backup, id); err != nil {
		return nil, err
	}
	switch {
	case s.Ending() || len(s.Interfaces) == 0:
		return nil, fmt.Errorf("%s was already terminated when the backup was made; use an earlier one", id)
	case len(s.Volumes) == 0 || s.Volumes[0].Virtual != "":
		return nil, fmt.Errorf("%s had no root volume in EBS, so no backup has its system; use --volume for others", id)
	}
	var errs [4]error
	s.primary, _, errs[0] = Interfaces.Find(ctx, backup, s.Interfaces[0])
	s.tags, errs[1] = backup.Tags(ctx, s.AccountID, "", id)
	s.nvram, errs[2] = nvram(ctx, backup, id)
	if s.TPM {
		s.tpm, errs[3] = ReadTPM(ctx, backup, id)
	}
	return s, errors.Join(errs[:]...)
}

// CheckGone returns a Fault unless the instance can return.
func (s *SavedInstance) CheckGone(ctx context.Context, rx store.Rx) error {
	now, exists, err1 := Instances.Find(ctx, rx, s.ID)
	strays, err2 := rx.Column(ctx, `SELECT id FROM stray WHERE id LIKE ?`, s.ID+"/%")
	_, hasSubnet, err3 := Subnets.Find(ctx, rx, s.SubnetID)
	switch err := cmp.Or(err1, err2, err3); {
	case err != nil:
		return err
	case exists && now.State != cloud.Terminated || len(strays) > 0:
		return cloud.Faultf("IncorrectState", "The instance %s exists, and a restore replaces nothing. Terminate it "+
			"first, or restore only its volumes.", s.ID)
	case !hasSubnet:
		return cloud.Faultf("IncorrectState", "The subnet %s of %s is deleted. Restore only its volumes.",
			s.SubnetID, s.ID)
	}
	return nil
}

// Add adds the instance, stopped, with new volumes. Each names the device that it replaces.
func (s *SavedInstance) Add(ctx context.Context, tx store.Tx, volumes []cloud.Volume) error {
	i, now := s.settings(), tx.Now()
	i.State, i.Since, i.StatusSince = cloud.Stopped, now, now
	was, exists, err := Instances.Find(ctx, tx, i.ID)
	if err != nil {
		return err
	}
	i.Boot = max(s.Boot, was.Boot)
	if err := s.addInterface(ctx, tx, &i); err != nil {
		return err
	}
	for n, m := range s.Volumes {
		at := slices.IndexFunc(volumes, func(v cloud.Volume) bool { return v.Device == m.Device })
		if at < 0 {
			continue
		}
		v := volumes[at]
		v.State, v.Unprovisioned, v.Created = cloud.VolumeInUse, true, now
		v.VolumeAttachment = cloud.VolumeAttachment{InstanceID: i.ID, Device: m.Device, Attached: now, Epoch: 1}
		i.Volumes = append(i.Volumes, cloud.Mapping{Device: m.Device, VolumeID: v.ID, Attached: now, Slot: m.At(n) + 1})
		err = cmp.Or(err, Volumes.Add(ctx, tx, v))
	}
	if exists {
		err = cmp.Or(err, Instances.Put(ctx, tx, i))
	} else {
		err = cmp.Or(err, AddInstance(ctx, tx, i))
	}
	if i.TPM {
		err = cmp.Or(err, PutTPM(ctx, tx, i.ID, s.tpm))
	}
	if s.nvram != nil {
		err = cmp.Or(err, PutNVRAM(ctx, tx, i, s.nvram))
	}
	if !exists { // or policies may depend on its newer tags
		for _, t := range s.tags {
			if !strings.HasPrefix(t.Key, "aws:") { // it is no longer in its group, fleet or stack
				err = cmp.Or(err, tx.PutTag(ctx, i.AccountID, t))
			}
		}
	}
	return err
}

// settings returns the machine without its placement, its state and its role. A field that is not named stays out.
func (s *SavedInstance) settings() cloud.Instance {
	return cloud.Instance{ID: s.ID, AccountID: s.AccountID, ReservationID: s.ReservationID, LaunchIndex: s.LaunchIndex,
		Launched: s.Launched, Created: s.Created, ImageID: s.ImageID, KernelID: s.KernelID, RamdiskID: s.RamdiskID,
		KernelHash: s.KernelHash, RamdiskHash: s.RamdiskHash, Type: s.Type, CPUs: s.CPUs, MemoryMiB: s.MemoryMiB,
		Arch: s.Arch, KeyName: s.KeyName, PublicKey: s.PublicKey, SealedData: s.SealedData, UEFI: s.UEFI,
		Paravirtual: s.Paravirtual, NoCloud: s.NoCloud, RootDevice: s.RootDevice, CPUOptions: s.CPUOptions,
		NestedVirtualization: s.NestedVirtualization, Hardware: s.Hardware, TPM: s.TPM, SecureBoot: s.SecureBoot,
		Devices: s.Devices, VpcID: s.VpcID, SubnetID: s.SubnetID, Zone: s.Zone, VolumeSlots: s.VolumeSlots,
		TerminationProtected: s.TerminationProtected, StopProtected: s.StopProtected, EbsOptimized: s.EbsOptimized,
		Monitoring: s.Monitoring, Metadata: s.Metadata, CreditSpec: s.CreditSpec, NoAutoRecovery: s.NoAutoRecovery,
		EnaSupport: s.EnaSupport, SriovNetSupport: s.SriovNetSupport, Hypervisor: s.Hypervisor}
}

// addInterface gives i its former interface ID and private address if they are free, and those of its security groups
// that exist. The ID decides the MAC address, which the guest's configuration may name, and the tap that older records
// expect.
func (s *SavedInstance) addInterface(ctx context.Context, tx store.Tx, i *cloud.Instance) error {
	subnet, _, err1 := Subnets.Find(ctx, tx, i.SubnetID)
	groups, err2 := tx.Column(ctx, `SELECT id FROM `+string(KindGroup)+` WHERE id `+store.InList,
		store.List(s.primary.Groups))
	_, outlived, err3 := Interfaces.Find(ctx, tx, s.primary.ID)
	if err := cmp.Or(err1, err2, err3); err != nil {
		return err
	}
	if len(groups) == 0 {
		g, err := GroupByName(ctx, tx.Rx, i.AccountID, i.VpcID, "default")
		if err != nil {
			return err
		}
		groups = []string{g.ID}
	}
	n := cloud.Interface{AccountID: i.AccountID, Groups: groups, InstanceID: i.ID, AttachmentID: cloud.NewID("eni-attach"),
		Attached: tx.Now(), DeleteOnTermination: true, PrivateDNS: s.primary.PrivateDNS}
	n.ID = s.primary.ID
	if outlived || n.ID == "" {
		n.ID = cloud.NewID("eni")
	}
	if s.primary.PrivateIP.IsValid() {
		user, err := hasPrivate(ctx, tx.Rx, i.VpcID, i.SubnetID, s.primary.PrivateIP)
		if err != nil {
			return err
		}
		if user == "" {
			n.PrivateIP = s.primary.PrivateIP
		}
	}
	err := addInterface(ctx, tx, subnet, &n, 0, min(len(s.primary.IPv6), 1))
	i.Interfaces, i.PrivateIP = []string{n.ID}, n.PrivateIP
	return err
}
