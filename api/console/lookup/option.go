package lookup

import (
	"encoding/base64"
	"fmt"
	"strconv"
	"strings"
	"unicode/utf8"

	"eucad/api/console/ui"
	"eucad/api/ec2/wire"
	"eucad/api/query"
)

// These fields are the same in a launch and in a launch template.
var (
	PublicIPField = ui.Field{Name: "AssociatePublicIpAddress", Label: "Public IP address", Type: ui.Select,
		Causes: []string{"InsufficientAddressCapacity", "public IPv4"}, Options: []ui.Option{
			{Label: "As the subnet specifies"}, {Value: "true", Label: "Yes"}, {Value: "false", Label: "No"}}}

	SpotField = ui.Field{Name: "Spot", Label: "Spot instance", Type: ui.Checkbox,
		Help: "Runs on spare capacity, and is interrupted when others need the capacity."}

	HibernationField = ui.Field{Name: "Hibernation", Label: "Allow hibernation", Type: ui.Checkbox,
		Causes: []string{"UnsupportedHibernationConfiguration"},
		Help: "The instance can then be stopped without losing its memory. This cannot be enabled later. " +
			"It makes a Spot request persistent."}

	UserDataField = ui.Field{Name: "UserData", Label: "User data", Type: ui.TextArea, Causes: []string{"User data"},
		Help: "A script or a cloud-init configuration for the first boot."}
)

// RootSize returns the smallest root volume, in GiB, that an image fits on.
func RootSize(image *wire.Image) int64 {
	for _, m := range image.BlockDeviceMappings {
		if query.Val(m.DeviceName) == query.Val(image.RootDeviceName) && m.Ebs != nil {
			return max(query.Val(m.Ebs.VolumeSize), 1)
		}
	}
	return 1
}

// RootSizeFields returns the field for the size of an image's root volume, or none if a launch cannot choose it.
func RootSizeFields(image *wire.Image) []ui.Field {
	if query.Val(image.RootDeviceType) != "ebs" {
		return nil
	}
	size := RootSize(image)
	return []ui.Field{{Name: "VolumeSize", Label: "Root volume size in GiB", Type: ui.Integer,
		Placeholder: strconv.FormatInt(size, 10), Help: fmt.Sprintf("The image needs at least %d GiB.", size),
		Causes: []string{"InvalidBlockDeviceMapping", "VolumeLimitExceeded", "Volume of"}}}
}

// IsText reports whether user data can be shown and edited as text.
func IsText(data string) bool { return utf8.ValidString(data) && !strings.Contains(data, "\x00") }

// UserData shows decoded user data that is not empty.
func UserData(data string) ui.Code {
	if IsText(data) {
		return ui.Code{Label: "Text", Text: data}
	}
	return ui.Code{Label: "Binary data, in Base64", Text: base64.StdEncoding.EncodeToString([]byte(data))}
}
