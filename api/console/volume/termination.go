package volume

import (
	"strconv"

	"eucad/api/console/page"
	"eucad/api/console/tag"
	"eucad/api/console/ui"
	"eucad/api/ec2/wire"
	"eucad/store/cloud"
)

// attachment returns the volume that the URL names, and its attachment to the URL's instance.
func attachment(r *page.Request) (*wire.Volume, *wire.VolumeAttachment, error) {
	v, err := get(r, r.PathValue("id"))
	if err != nil {
		return nil, nil, err
	}
	for _, a := range v.Attachments {
		if *a.InstanceId == r.Value("instance") {
			return v, &a, nil
		}
	}
	return nil, nil, cloud.Faultf("IncorrectState", "The volume is not attached to that instance.")
}

func terminationForm(r *page.Request) (*ui.Page, error) {
	v, a, err := attachment(r)
	if err != nil {
		return nil, err
	}
	return &ui.Page{Title: "Keep or delete " + tag.Label(*v.VolumeId, v.Tags), Parent: ui.Resource(*v.VolumeId),
		Intro: "It is " + *a.Device + " of " + *a.InstanceId +
			". This decides what happens when that instance is terminated.",
		Form: &ui.Form{Submit: "Save", Permission: "ec2:ModifyInstanceAttribute", Fields: []ui.Field{
			{Name: "DeleteOnTermination", Label: "Delete with the instance", Type: ui.Checkbox,
				Value: strconv.FormatBool(*a.DeleteOnTermination),
				Help:  "A volume that is kept counts towards your quota and usage until you delete it."}}}}, nil
}

func changeTermination(r *page.Request) (page.Outcome, error) {
	v, a, err := attachment(r)
	if err != nil {
		return page.Outcome{}, err
	}
	deleted, fate := r.Checked("DeleteOnTermination"), "kept"
	if deleted {
		fate = "deleted"
	}
	err = r.Exec(&wire.ModifyInstanceAttributeInput{InstanceId: a.InstanceId,
		BlockDeviceMappings: []wire.InstanceBlockDeviceMappingSpecification{{DeviceName: a.Device,
			Ebs: &wire.EbsInstanceBlockDeviceSpecification{VolumeId: v.VolumeId, DeleteOnTermination: &deleted}}}})
	return page.Done(ui.Resource(*v.VolumeId).URL, "The volume is %s when its instance is terminated.", fate), err
}
