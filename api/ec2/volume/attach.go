package volume

import (
	"context"
	"errors"

	"eucad/api/diskkey"
	"eucad/api/ec2/action"
	"eucad/api/ec2/wire"
	"eucad/api/query"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

var attachActions = action.Table[*Server]{
	"AttachVolume": action.Write((*Server).attachVolume),
	"DetachVolume": action.Write((*Server).detachVolume),
}

// attachVolume gives a volume to an instance, which may run.
func (s *Server) attachVolume(
	ctx context.Context, tx store.Tx, in *wire.AttachVolumeInput,
) (*wire.AttachVolumeOutput, error) {
	if query.Val(in.EbsCardIndex) != 0 {
		return nil, action.Unsupported("An EbsCardIndex other than 0")
	}
	if err := CheckDevice(*in.Device); err != nil {
		return nil, cloud.Faultf("InvalidParameterValue",
			"Value (%s) for parameter device is invalid. %s is not a valid EBS device name.", cloud.Clip(*in.Device),
			cloud.Clip(*in.Device))
	}
	i, err := action.Get(ctx, tx, ec2.Instances, *in.InstanceId)
	if err != nil {
		return nil, err
	}
	v, err := action.Get(ctx, tx, ec2.Volumes, *in.VolumeId)
	if err != nil {
		return nil, err
	}
	err = diskkey.AllowAttach(ctx, tx.Rx, s.Keys, &v)
	if f, ok := errors.AsType[*cloud.Fault](err); ok {
		return nil, cloud.Faultf("CustomerKeyHasBeenRevoked",
			"Volume %s cannot be attached. The encrypted volume was unable to access the KMS key. %s", v.ID, f.Msg)
	}
	if err != nil {
		return nil, err
	}
	if err := ec2.AttachVolume(ctx, tx, &i, &v, *in.Device, i.MaxVolumes()); err != nil {
		return nil, err
	}
	return &wire.AttachVolumeOutput{VolumeId: &v.ID, InstanceId: &v.InstanceID, Device: &v.Device, AttachTime: &v.Attached,
		State: new(stateOf(v.VolumeAttachment)), DeleteOnTermination: new(false)}, nil
}

// detachVolume takes a volume from its instance, or from one of several.
func (s *Server) detachVolume(
	ctx context.Context, tx store.Tx, in *wire.DetachVolumeInput,
) (*wire.DetachVolumeOutput, error) {
	v, err := action.Get(ctx, tx, ec2.Volumes, *in.VolumeId)
	if err != nil {
		return nil, err
	}
	instance, device := query.Val(in.InstanceId), query.Val(in.Device)
	if instance == "" && len(v.Others) > 0 {
		return nil, action.Missing("InstanceId")
	}
	there := v.TurnTo(instance)
	was := v
	if instance != "" && v.InstanceID != "" && !there || device != "" && v.Device != "" &&
		!SameDevice(device, v.Device) {
		return nil, cloud.Faultf("InvalidAttachment.NotFound", "Volume '%s' is not attached to '%s' as %s.", v.ID,
			cloud.Clip(instance), cloud.Clip(device))
	}
	if err := ec2.DetachVolume(ctx, tx, &v, query.Val(in.Force)); err != nil {
		return nil, err
	}
	return &wire.DetachVolumeOutput{VolumeId: &v.ID, InstanceId: &was.InstanceID, Device: &was.Device,
		AttachTime: &was.Attached, State: new(cloud.Detaching), DeleteOnTermination: &was.DeleteOnTermination}, nil
}
