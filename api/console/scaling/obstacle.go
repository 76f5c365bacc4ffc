package scaling

import (
	"cmp"
	"errors"
	"strings"

	"eucad/api/console/cache"
	"eucad/api/console/lookup"
	"eucad/api/console/page"
	ec2 "eucad/api/ec2/wire"
	"eucad/api/query"
	"eucad/store/cloud"
)

const noTemplate = "InvalidLaunchTemplateId.NotFound"

// templateWatch has the tables that obstacle reads.
var templateWatch = cache.Watch{Tables: []string{"launch_template", "launch_template_version", "key_pair"},
	Cloud: []string{"image"}}

// obstacle returns why a version of a launch template cannot launch, or "". It looks for what can be deleted while the
// members run, which only the next launch would reveal. With an error, it has not seen everything.
func obstacle(r *page.Request, id, version string) (why string, unknown error) {
	missing := func(err error) bool {
		if errors.Is(err, page.ErrNotFound) || strings.Contains(cloud.FaultCode(err), "NotFound") {
			return true
		}
		unknown = cmp.Or(unknown, err)
		return false
	}
	v, err := lookup.TemplateVersion(r, id, version)
	if cloud.FaultCode(err) == noTemplate {
		return "Its launch template has been deleted.", nil
	}
	if missing(err) {
		return "Its launch template, or version " + version + " of it, has been deleted.", nil
	}
	data := query.Val(query.Val(v).LaunchTemplateData)
	if image := query.Val(data.ImageId); strings.HasPrefix(image, "ami-") { // and not a parameter's name
		images, err := lookup.Images(r, ec2.DescribeImagesInput{ImageIds: []string{image}})
		if missing(err) || err == nil && len(images) == 0 {
			return "Its image " + image + " is no longer available.", nil
		}
	}
	key := query.Val(data.KeyName)
	if key != "" && missing(r.Exec(&ec2.DescribeKeyPairsInput{KeyNames: []string{key}})) {
		return "Its key pair " + key + " has been deleted.", nil
	}
	return "", unknown
}

// maxImpaired limits the instances that impairedInstances reads for each kind of check.
const maxImpaired = 1000

// impairedInstances returns why the account's instances fail their status checks, by ID. The instance check also fails
// when the system check does.
func impairedInstances(r *page.Request) (map[string]string, error) {
	all := map[string]string{}
	for _, filter := range []string{"attached-ebs-status.status", "instance-status.status"} {
		out, err := r.Call[ec2.DescribeInstanceStatusOutput](&ec2.DescribeInstanceStatusInput{
			Filters: lookup.Filters(filter, "impaired"), MaxResults: new(int64(maxImpaired))})
		if err != nil {
			return all, err
		}
		for _, s := range out.InstanceStatuses {
			switch {
			case *s.SystemStatus.Status == "impaired":
				all[*s.InstanceId] = "The instance's host is unreachable."
			case *s.InstanceStatus.Status == "impaired":
				all[*s.InstanceId] = "The guest does not respond."
			default:
				all[*s.InstanceId] = "An attached volume cannot complete I/O."
			}
		}
	}
	return all, nil
}
