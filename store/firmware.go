package store

import (
	"context"
	"errors"
	"slices"

	"eucad/store/cloud"
	"eucad/store/cloud/uefi"
)

// InitFirmware gives a new instance a blank TPM and the UEFI variables of its image, as far as the image has them.
func (tx Tx) InitFirmware(ctx context.Context, i *cloud.Instance, m *cloud.Image) (err error) {
	if i.TPM {
		err = tx.PutTPM(ctx, i.ID, TPM{})
	}
	if err == nil && i.SecureBoot {
		err = tx.PutNVRAM(ctx, *i, m.UEFIData)
	}
	return err
}

// UEFIVariables returns an instance's variables as they were last saved. It is a Fault if they are unusable.
func (rx Rx) UEFIVariables(ctx context.Context, i *cloud.Instance) (vars []uefi.Variable, err error) {
	saved, err := rx.nvram(ctx, i.ID)
	switch {
	case errors.Is(err, errWrongKey):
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
func (rx Rx) inheritUEFIData(ctx context.Context, m *cloud.Image) error {
	if !m.UEFI || m.KernelID != "" {
		return nil
	}
	i, _, err := Instances.Find(ctx, rx, m.Instance)
	if err != nil {
		return err
	}
	vars, err := rx.UEFIVariables(ctx, &i)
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
func checkFirmware(ctx context.Context, rx Rx) (problems []string, err error) {
	all, err := Instances.Query(ctx, rx,
		Instances.Where(living+" AND (body -> 'TPM' = 'true' OR body -> 'SecureBoot' = 'true')"))
	for _, i := range all {
		if _, err := rx.TPM(ctx, i.ID); i.TPM && err != nil {
			problems = append(problems, err.Error())
		}
		if _, err := rx.UEFIVariables(ctx, &i); i.SecureBoot && err != nil {
			problems = append(problems, err.Error())
		}
	}
	return problems[:min(len(problems), problemsMost)], err
}
