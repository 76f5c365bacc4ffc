package outbox

import "strings"

const (
	// EC2Source is the Source of EC2's events.
	EC2Source = "aws.ec2"

	// RegionPlaceholder stands for the region in them, because the store does not know it.
	RegionPlaceholder = "{region}"
)

// SetRegion completes the ARNs in one of EC2's events.
func (e *Entry) SetRegion(name string) {
	if e.Event.Source != EC2Source {
		return
	}
	e.Detail = strings.ReplaceAll(e.Detail, RegionPlaceholder, name)
	for i, arn := range e.Event.Resources {
		e.Event.Resources[i] = strings.ReplaceAll(arn, RegionPlaceholder, name)
	}
}
