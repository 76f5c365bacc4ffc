package instance

import (
	"context"
	"slices"

	"eucad/api/ec2/permission"
	"eucad/api/ec2/volume"
	"eucad/api/ec2/wire"
	"eucad/api/query"
	"eucad/store/module/ec2"
)

// Permissions names the resources on which the family's actions are authorized.
var Permissions = permission.Table{
	permission.For(checkCreateReplaceRootVolumeTask),
	permission.On[wire.DescribeInstanceAttributeInput]("InstanceId"),
	permission.On[wire.GetConsoleOutputInput]("InstanceId"),
	permission.On[wire.GetConsoleScreenshotInput]("InstanceId"),
	permission.On[wire.GetInstanceUefiDataInput]("InstanceId"),
	permission.On[wire.GetPasswordDataInput]("InstanceId"),
	permission.For(checkModifyInstanceAttribute),
	permission.For(checkModifyInstanceCapacityReservationAttributes),
	permission.Modifies[wire.ModifyInstanceCpuOptionsInput]("InstanceId"),
	permission.For(checkModifyInstanceCreditSpecification),
	permission.Modifies[wire.ModifyInstanceMaintenanceOptionsInput]("InstanceId"),
	permission.Modifies[wire.ModifyInstanceMetadataOptionsInput]("InstanceId"),
	permission.For(checkModifyInstancePlacement),
	permission.Modifies[wire.ModifyPrivateDnsNameOptionsInput]("InstanceId"),
	permission.On[wire.MonitorInstancesInput]("InstanceIds"),
	permission.On[wire.RebootInstancesInput]("InstanceIds"),
	permission.On[wire.ReportInstanceStatusInput]("Instances"),
	permission.On[wire.ResetInstanceAttributeInput]("InstanceId"),
	permission.On[wire.StartInstancesInput]("InstanceIds"),
	permission.On[wire.StopInstancesInput]("InstanceIds"),
	permission.On[wire.TerminateInstancesInput]("InstanceIds"),
	permission.On[wire.UnmonitorInstancesInput]("InstanceIds"),
}

func checkCreateReplaceRootVolumeTask(
	_ context.Context, c *permission.Checker, in *wire.CreateReplaceRootVolumeTaskInput,
) {
	c.Existing("instance", *in.InstanceId)
	c.New(taskType, in.TagSpecifications)
	c.Optional("image", in.ImageId)
	c.Optional("snapshot", in.SnapshotId)
	c.Optional("volume", in.VolumeId)
	if in.VolumeId == nil {
		c.New("volume", nil, permission.Key("ec2:VolumeInitializationRate", in.VolumeInitializationRate))
	}
}

func checkModifyInstanceAttribute(_ context.Context, c *permission.Checker, in *wire.ModifyInstanceAttributeInput) {
	unified := *in
	c.Found(unifyAttribute(&unified))
	c.Modified("instance", *in.InstanceId, &unified, "InstanceId", "Attribute", "Value")
	c.Each("security-group", in.Groups)
	if len(in.BlockDeviceMappings) == 0 {
		return
	}
	for _, v := range permission.Find(c, ec2.Instances, in.InstanceId).Volumes {
		if v.Virtual == "" && slices.ContainsFunc(in.BlockDeviceMappings,
			func(m wire.InstanceBlockDeviceMappingSpecification) bool {
				return volume.SameDevice(v.Device, query.Val(m.DeviceName))
			}) {
			c.Existing("volume", v.VolumeID)
		}
	}
}

func checkModifyInstanceCapacityReservationAttributes(
	_ context.Context, c *permission.Checker, in *wire.ModifyInstanceCapacityReservationAttributesInput,
) {
	c.Modified("instance", *in.InstanceId, in, "InstanceId")
	target := query.Val(in.CapacityReservationSpecification).CapacityReservationTarget
	c.Optional("capacity-reservation", query.Val(target).CapacityReservationId)
}

func checkModifyInstanceCreditSpecification(
	_ context.Context, c *permission.Checker, in *wire.ModifyInstanceCreditSpecificationInput,
) {
	for _, spec := range in.InstanceCreditSpecifications {
		c.Modified("instance", query.Val(spec.InstanceId), &spec, "InstanceId")
	}
}

func checkModifyInstancePlacement(_ context.Context, c *permission.Checker, in *wire.ModifyInstancePlacementInput) {
	c.Modified("instance", *in.InstanceId, in, "InstanceId")
	c.Optional("dedicated-host", in.HostId)
	c.Optional("placement-group", in.GroupId)
	if name := query.Val(in.GroupName); name != "" {
		c.Named("placement-group", name)
	}
}
