package ec2

import (
	"context"
	"errors"
	"slices"

	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/cloud/uefi"
)

// InitFirmware gives a new instance a blank TPM and the UEFI variables of its image, as far as the image has them.
func InitFirmware(ctx context.Context, tx store.Tx, i *cloud.Instance, m *cloud.Image) (err error) {
	if i.TPM {
		err = PutTPM(ctx, tx, i.ID, TPM{})
	}
	if err == nil && i.SecureBoot {
		err = PutNVRAM(ctx, tx, *i, m.UEFIData)
	}
	return err
}

// UEFIVariables returns an instance's variables as they were last saved. It is a Fault if they are unusable.
func UEFIVariables(ctx context.Context, rx store.Rx, i *cloud.Instance) (vars []uefi.Variable, err error) {
	saved, err := nvram(ctx, rx, i.ID)
	switch {
	case errors.Is(err, store.ErrWrongKey):
		err = errors.New("they are damaged")
	case err != nil, saved == nil && !i.SecureBoot:
		return nil, err
	case saved == nil:
		err = errors.New("they are missing")
	default:
		vars, err = uefi.ParseSaved(saved)
	}
	if err != nil {
		return nil, cloud.Faultf("IncorrectState", "The UEFI variables of instance '%s' cannot be read: %v.", i.ID, err)
	}
	return vars, nil
}

// inheritUEFIData copies the variables of an image's instance, if it was launched with some, has enrolled keys, or has
// a CD, whose installer may have added the only entry that boots the disk. Other images go without, so that they also
// run on nodes that lack Secure Boot.
func inheritUEFIData(ctx context.Context, rx store.Rx, m *cloud.Image) error {
	if !m.UEFI || m.KernelID != "" {
		return nil
	}
	i, _, err := Instances.Find(ctx, rx, m.Instance)
	if err != nil {
		return err
	}
	vars, err := UEFIVariables(ctx, rx, &i)
	if cloud.FaultCode(err) != "" && !i.SecureBoot {
		return nil
	}
	hasCD := slices.ContainsFunc(i.Volumes, func(v cloud.Mapping) bool { return cloud.IsCDROM(v.Device) })
	if err == nil && (i.SecureBoot || uefi.HasPlatformKey(vars) || hasCD && len(vars) > 0) {
		m.UEFIData = uefi.MarshalEC2(vars)
	}
	return err
}

const fixFirmware = "restart eucad on the instance's node, which then sends its copy; without one, restore a backup"

// checkFirmware finds instances that could not start on another node.
func checkFirmware(ctx context.Context, rx store.Rx) (problems []string, err error) {
	all, err := Instances.Query(ctx, rx,
		Instances.Where(living+" AND (body -> 'TPM' = 'true' OR body -> 'SecureBoot' = 'true')"))
	for _, i := range all {
		if _, err := ReadTPM(ctx, rx, i.ID); i.TPM && err != nil {
			problems = append(problems, err.Error())
		}
		if _, err := UEFIVariables(ctx, rx, &i); i.SecureBoot && err != nil {
			problems = append(problems, err.Error())
		}
	}
	return problems[:min(len(problems), store.MaxProblems)], err
}
