package instance

import (
	"context"
	"encoding/base64"

	"eucad/api/ec2/action"
	"eucad/api/ec2/wire"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/cloud/uefi"
	"eucad/store/module/ec2"
)

var firmwareActions = action.Table[*Server]{
	"GetInstanceUefiData": action.Read((*Server).getInstanceUefiData),
}

// getInstanceUefiData returns an instance's UEFI variables as its node last saved them.
func (s *Server) getInstanceUefiData(
	ctx context.Context, rx store.Rx, in *wire.GetInstanceUefiDataInput,
) (*wire.GetInstanceUefiDataOutput, error) {
	i, err := getInstance(ctx, rx, in.InstanceId)
	switch {
	case err != nil:
		return nil, err
	case !i.UEFI || i.Hypervisor == cloud.Xen:
		return nil, cloud.Faultf("UnsupportedOperation",
			"The instance '%s' has no UEFI variables: they require the boot mode uefi and a host with KVM.", i.ID)
	case i.State == cloud.Terminated:
		return nil, cloud.Faultf("IncorrectInstanceState", "The instance '%s' is terminated.", i.ID)
	}
	vars, err := ec2.UEFIVariables(ctx, rx, &i)
	if err != nil {
		return nil, err
	}
	text := base64.StdEncoding.EncodeToString(uefi.MarshalEC2(vars))
	return &wire.GetInstanceUefiDataOutput{InstanceId: &i.ID, UefiData: &text}, nil
}

// useFirmware gives a launch's instances the TPM and the Secure Boot of their image.
func (l *launch) useFirmware(f *found) error {
	l.base.TPM, l.base.SecureBoot = f.image.TPM, f.image.SecureBoot()
	if (l.base.TPM || l.base.SecureBoot) && l.typ.Hypervisor == cloud.Xen {
		return cloud.Faultf("UnsupportedOperation",
			"The instance type '%s' runs on Xen, which supports neither a TPM nor UEFI data.", l.typ.Name)
	}
	return f.image.CheckFirmware(f.kernelID)
}

func tpmSupport(t cloud.Type) string {
	if tpmInfo(t) == nil {
		return "unsupported"
	}
	return "supported"
}

func tpmInfo(t cloud.Type) *wire.NitroTpmInfo {
	if t.Hypervisor == cloud.Xen {
		return nil
	}
	return &wire.NitroTpmInfo{SupportedVersions: []string{"2.0"}}
}

func tpmVersions(t cloud.Type) []string {
	if info := tpmInfo(t); info != nil {
		return info.SupportedVersions
	}
	return nil
}
