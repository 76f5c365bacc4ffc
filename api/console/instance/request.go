package instance

import (
	"encoding/base64"
	"net/netip"
	"strconv"
	"strings"

	"eucad/api/console/lookup"
	"eucad/api/console/page"
	"eucad/api/console/tag"
	"eucad/api/ec2/wire"
	"eucad/api/service"
)

// A spec is what the launch form asks for.
type spec struct {
	name, image, kind, key, subnet, profile, userData string

	count      int
	groups     []string
	public     string // "true", "false", or "" for the subnet's setting
	rootDevice string
	rootSize   int // in GiB, or 0 for the image's
	spot       bool
	hibernates bool

	volumes      []dataVolume
	imageDevices []string // which the volumes must not replace

	// What is created before the launch:
	newKey     bool
	sshSources []netip.Prefix

	template     string // the name of a launch template
	templateData string // its user data, which has no password
}

// readSpec reads the launch form, except for its groups. The caller also calls useImage.
func readSpec(value func(field string) string) (s spec, err error) {
	trimmed := func(field string) string { return strings.TrimSpace(value(field)) }
	s = spec{name: trimmed("Name"), image: trimmed("ImageId"), kind: trimmed("InstanceType"), key: value("KeyName"),
		subnet: trimmed("SubnetId"), profile: trimmed("IamInstanceProfile"), public: value("AssociatePublicIpAddress"),
		spot: value("Spot") == "true", userData: strings.ReplaceAll(value("UserData"), "\r\n", "\n")}
	s.hibernates, s.template = value(lookup.HibernationField.Name) == "true", trimmed(templateField.Name)
	if s.count, err = strconv.Atoi(trimmed("Count")); err != nil || s.count < 1 {
		return s, page.Invalid("Count", "The number of instances must be a whole number, 1 or more.")
	}
	if size := trimmed("VolumeSize"); size != "" {
		if s.rootSize, err = strconv.Atoi(size); err != nil || s.rootSize < 1 {
			return s, page.Invalid("VolumeSize", "The root volume's size must be a whole number, 1 or more.")
		}
	}
	if s.volumes, err = readVolumes(trimmed); err != nil {
		return s, err
	}
	if s.newKey = s.key == newKey; s.newKey {
		if s.key = trimmed(newKeyName); s.key == "" {
			return s, page.Invalid(newKeyName, "Enter a name for the new key pair.")
		}
	}
	if value(allowSSHName) == "true" {
		s.sshSources, err = parseSources(value(sourcesName))
	}
	return s, err
}

// input returns the call that launches the instances.
func (s spec) input() *wire.RunInstancesInput {
	count := new(int64(s.count))
	in := &wire.RunInstancesInput{ImageId: service.Optional(s.image), InstanceType: service.Optional(s.kind),
		MinCount: count, MaxCount: count, KeyName: service.Optional(s.key),
		TagSpecifications: tag.Named("instance", s.name),
		UserData:          service.Optional(base64.StdEncoding.EncodeToString([]byte(s.userData)))}
	var groups []string // an empty list would be sent
	groups = append(groups, s.groups...)
	if s.public == "" {
		in.SubnetId, in.SecurityGroupIds = service.Optional(s.subnet), groups
	} else { // only an interface can choose a public address, and it must then have the subnet and the groups too
		in.NetworkInterfaces = []wire.InstanceNetworkInterfaceSpecification{{DeviceIndex: new(int64),
			AssociatePublicIpAddress: new(s.public == "true"), SubnetId: service.Optional(s.subnet), Groups: groups}}
	}
	in.BlockDeviceMappings = s.mappings()
	if s.profile != "" {
		in.IamInstanceProfile = &wire.IamInstanceProfileSpecification{Name: &s.profile}
	}
	if s.hibernates {
		in.HibernationOptions = &wire.HibernationOptionsRequest{Configured: new(true)}
	}
	if s.spot {
		in.InstanceMarketOptions = &wire.InstanceMarketOptionsRequest{MarketType: new("spot")}
	}
	return in
}
