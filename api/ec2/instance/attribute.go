package instance

import (
	"context"
	"encoding/base64"
	"slices"
	"strconv"

	"eucad/api/ec2/action"
	"eucad/api/ec2/group"
	"eucad/api/ec2/wire"
	"eucad/api/query"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

var attributeActions = action.Table[*Server]{
	"DescribeInstanceAttribute": action.Read((*Server).describeInstanceAttribute),
	"ModifyInstanceAttribute":   action.Write((*Server).modifyInstanceAttribute),
	"ResetInstanceAttribute":    action.Write((*Server).resetInstanceAttribute),
}

// describeInstanceAttribute tells one attribute of an instance. Clients
// dereference the member they asked for, so it is always there.
func (s *Server) describeInstanceAttribute(
	ctx context.Context, rx store.Rx, in *wire.DescribeInstanceAttributeInput,
) (*wire.DescribeInstanceAttributeOutput, error) {
	i, err := getInstance(ctx, rx, in.InstanceId)
	if err != nil {
		return nil, err
	}
	out := &wire.DescribeInstanceAttributeOutput{InstanceId: &i.ID}
	return out, fillAttribute(ctx, rx, out, &i, query.Val(in.Attribute))
}

func fillAttribute(
	ctx context.Context, rx store.Rx, out *wire.DescribeInstanceAttributeOutput, i *cloud.Instance, name string,
) error {
	text := func(v string) *wire.AttributeValue { return &wire.AttributeValue{Value: action.Opt(v)} }
	truth := func(v bool) *wire.AttributeBooleanValue { return &wire.AttributeBooleanValue{Value: &v} }
	switch name {
	case "instanceType":
		out.InstanceType = text(i.Type)
	case "kernel":
		out.KernelId = text(i.KernelID)
	case "ramdisk":
		out.RamdiskId = text(i.RamdiskID)
	case "userData":
		data, err := ec2.UserData(rx, *i)
		if err != nil {
			return err
		}
		out.UserData = text(base64.StdEncoding.EncodeToString(data))
	case "disableApiTermination":
		out.DisableApiTermination = truth(i.TerminationProtected)
	case "disableApiStop":
		out.DisableApiStop = truth(i.StopProtected)
	case "instanceInitiatedShutdownBehavior":
		out.InstanceInitiatedShutdownBehavior = text(shutdownBehavior(i))
	case "rootDeviceName":
		out.RootDeviceName = text(i.RootDevice)
	case "blockDeviceMapping":
		out.BlockDeviceMappings = wireMappings(i.Volumes)
	case "productCodes":
		out.ProductCodes = []wire.ProductCode{}
	case "ebsOptimized":
		out.EbsOptimized = truth(i.EbsOptimized)
	case "enaSupport":
		out.EnaSupport = truth(i.EnaSupport)
	case "sriovNetSupport":
		out.SriovNetSupport = text(sriovNetSupport(i))
	case "enclaveOptions":
		out.EnclaveOptions = &wire.EnclaveOptions{Enabled: new(false)}
	case "sourceDestCheck", "groupSet":
		return fillNetworkAttribute(ctx, rx, out, i, name)
	case "":
		return action.Missing("Attribute")
	default:
		return action.UnknownAttribute("attribute", name)
	}
	return nil
}

func fillNetworkAttribute(
	ctx context.Context, rx store.Rx, out *wire.DescribeInstanceAttributeOutput, i *cloud.Instance, name string,
) error {
	n, err := primaryInterface(ctx, rx, i)
	if err != nil {
		return err
	}
	if name == "sourceDestCheck" {
		out.SourceDestCheck = &wire.AttributeBooleanValue{Value: new(!n.NoSourceDestCheck)}
		return nil
	}
	out.Groups, err = group.Names{}.Of(ctx, rx, i.AccountID, n.Groups)
	return err
}

func shutdownBehavior(i *cloud.Instance) string {
	if i.ShutdownTerminates {
		return "terminate"
	}
	return "stop"
}

func primaryInterface(ctx context.Context, rx store.Rx, i *cloud.Instance) (cloud.Interface, error) {
	enis, err := ec2.InterfacesOfInstance(ctx, rx, i.ID)
	if err != nil {
		return cloud.Interface{}, err
	}
	for _, n := range enis {
		if n.DeviceIndex == 0 {
			return n, nil
		}
	}
	return cloud.Interface{}, cloud.Faultf("IncorrectInstanceState",
		"The instance '%s' is %s and has no network interface.", i.ID, i.State)
}

// modifyInstanceAttribute changes one attribute, in either of the API's forms:
// a parameter of its own, or Attribute and Value.
func (s *Server) modifyInstanceAttribute(
	ctx context.Context, tx store.Tx, in *wire.ModifyInstanceAttributeInput,
) (*wire.ModifyInstanceAttributeOutput, error) {
	if err := unifyAttribute(in); err != nil {
		return nil, err
	}
	changes := s.attributeChanges(in)
	switch {
	case len(changes) == 0:
		return nil, cloud.Faultf("InvalidParameterCombination", "No attributes specified.")
	case len(changes) > 1:
		return nil, cloud.Faultf("InvalidParameterCombination",
			"Fields for multiple attribute types specified: change one attribute in each call.")
	}
	return nil, modifyInstance(ctx, tx, in.InstanceId, func(i *cloud.Instance) error {
		if err := changes[0](ctx, tx, i); err != nil {
			return err
		}
		return checkSpotProtection(i)
	})
}

// modifyInstance changes a row of the caller's.
func modifyInstance(ctx context.Context, tx store.Tx, id *string, change func(*cloud.Instance) error) error {
	i, err := getInstance(ctx, tx.Rx, id)
	if err != nil {
		return err
	}
	if i.State == cloud.Terminated || i.State == cloud.ShuttingDown {
		return cloud.Faultf("IncorrectInstanceState", "The instance '%s' is %s and cannot be modified.", i.ID, i.State)
	}
	if err := change(&i); err != nil {
		return err
	}
	return ec2.Instances.Put(ctx, tx, i)
}

// attributeNames are the values that EC2 allows for Attribute.
var attributeNames = []string{"blockDeviceMapping", "disableApiStop", "disableApiTermination", "ebsOptimized",
	"enaSupport", "enclaveOptions", "groupSet", "instanceInitiatedShutdownBehavior", "instanceType", "kernel",
	"productCodes", "ramdisk", "rootDeviceName", "sourceDestCheck", "sriovNetSupport", "userData"}

// unifyAttribute turns Attribute=x&Value=y into the parameter of x.
func unifyAttribute(in *wire.ModifyInstanceAttributeInput) error {
	name := query.Val(in.Attribute)
	if name != "" && !slices.Contains(attributeNames, name) {
		return action.UnknownAttribute("attribute", name)
	}
	if name == "" || in.Value == nil {
		return nil // with Attribute alone the parameter of its own is there, or nothing
	}
	text := &wire.AttributeValue{Value: in.Value}
	truth := func() (*wire.AttributeBooleanValue, error) {
		b, err := strconv.ParseBool(*in.Value)
		if err != nil {
			return nil, action.Invalid("value", *in.Value, "It must be true or false.")
		}
		return &wire.AttributeBooleanValue{Value: &b}, nil
	}
	var err error
	switch name {
	case "instanceType":
		in.InstanceType = text
	case "kernel":
		in.Kernel = text
	case "ramdisk":
		in.Ramdisk = text
	case "userData":
		in.UserData = &wire.SecureBlobAttributeValue{}
		in.UserData.Value, err = query.DecodeBase64(*in.Value)
		if err != nil {
			return cloud.Faultf("InvalidParameterValue", "Invalid BASE64 encoding of user data.")
		}
	case "disableApiTermination":
		in.DisableApiTermination, err = truth()
	case "disableApiStop":
		in.DisableApiStop, err = truth()
	case "instanceInitiatedShutdownBehavior":
		in.InstanceInitiatedShutdownBehavior = text
	case "sourceDestCheck":
		in.SourceDestCheck, err = truth()
	case "ebsOptimized":
		in.EbsOptimized, err = truth()
	case "enaSupport":
		in.EnaSupport, err = truth()
	case "sriovNetSupport":
		in.SriovNetSupport = text
	default:
		return action.Invalid("attribute", name, "It cannot be changed with the Attribute and Value parameters.")
	}
	return err
}
