package instance

import (
	"encoding/base64"
	"encoding/json"
	"net/netip"
	"net/url"
	"strconv"
	"strings"

	"al.essio.dev/pkg/shellescape"

	"eucad/api/console/lookup"
	"eucad/api/console/page"
	"eucad/api/console/tag"
	"eucad/store/cloud"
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

	// What is created before the launch:
	newKey     bool
	sshSources []netip.Prefix

	template     string // the name of a launch template
	templateData string // its user data, which has no password
}

// readSpec reads the launch form, except for its groups. The caller also sets rootDevice.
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

// A request is a call of RunInstances in two notations: the Query API's and the AWS CLI's.
type request struct {
	params  url.Values
	options [][]string // each is a flag with its arguments
	literal object     // members for --cli-input-json
}

type object = map[string]any

func (s spec) request() *request {
	q := &request{params: url.Values{}, literal: object{}}
	q.text("--image-id", "ImageId", s.image)
	q.text("--instance-type", "InstanceType", s.kind)
	count := strconv.Itoa(s.count)
	q.add("--count", count, "MinCount", count, "MaxCount", count)
	q.text("--key-name", "KeyName", s.key)
	s.addNetwork(q)
	if s.rootSize > 0 {
		root := object{"DeviceName": s.rootDevice, "Ebs": object{"VolumeSize": s.rootSize}}
		q.add("--block-device-mappings", toJSON([]object{root}),
			"BlockDeviceMapping.1.DeviceName", s.rootDevice, "BlockDeviceMapping.1.Ebs.VolumeSize", strconv.Itoa(s.rootSize))
	}
	if s.profile != "" {
		q.add("--iam-instance-profile", toJSON(object{"Name": s.profile}), "IamInstanceProfile.Name", s.profile)
	}
	if s.hibernates {
		q.add("--hibernation-options", toJSON(object{"Configured": true}), "HibernationOptions.Configured", "true")
	}
	if s.spot {
		q.add("--instance-market-options", toJSON(object{"MarketType": "spot"}), "InstanceMarketOptions.MarketType", "spot")
	}
	if s.name != "" {
		q.add("--tag-specifications",
			toJSON([]object{{"ResourceType": "instance", "Tags": []object{{"Key": "Name", "Value": s.name}}}}))
		tag.WithName(q.params, "instance", s.name)
	}
	if s.userData != "" {
		q.text("--user-data", "UserData", s.userData)
		q.params.Set("UserData", base64.StdEncoding.EncodeToString([]byte(s.userData))) // the CLI does this too
	}
	return q
}

func (s spec) addNetwork(q *request) {
	if s.public == "" {
		q.text("--subnet-id", "SubnetId", s.subnet)
		if len(s.groups) > 0 {
			q.options = append(q.options, append([]string{"--security-group-ids"}, s.groups...))
			page.Members(q.params, "SecurityGroupId", s.groups)
		}
		return
	}
	// Only an interface's specification can choose a public address. It must then have the subnet and the groups too.
	const prefix = "NetworkInterface.1."
	nic := object{"DeviceIndex": 0, "AssociatePublicIpAddress": s.public == "true"}
	if s.subnet != "" {
		nic["SubnetId"] = s.subnet
		q.params.Set(prefix+"SubnetId", s.subnet)
	}
	if len(s.groups) > 0 {
		nic["Groups"] = s.groups
		page.Members(q.params, prefix+"SecurityGroupId", s.groups)
	}
	q.add("--network-interfaces", toJSON([]object{nic}),
		prefix+"DeviceIndex", "0", prefix+"AssociatePublicIpAddress", s.public)
}

// add adds an option, and the pairs of names and values that it stands for.
func (q *request) add(flag, argument string, pairs ...string) {
	q.options = append(q.options, []string{flag, argument})
	for i := 0; i < len(pairs); i += 2 {
		q.params.Set(pairs[i], pairs[i+1])
	}
}

// text adds a parameter that is a string, unless it is empty.
func (q *request) text(flag, name, value string) {
	scheme, _, isURL := strings.Cut(value, "://")
	loaded := isURL && (scheme == "file" || scheme == "fileb" || scheme == "http" || scheme == "https")
	switch {
	case value == "":
	case loaded || value[0] == '-': // as an argument, the CLI would load it or take it for a flag
		q.literal[name] = value
		q.params.Set(name, value)
	default:
		q.add(flag, value, name, value)
	}
}

// command returns the request as a command for a POSIX shell.
func (q *request) command(site cloud.Site) string {
	options := [][]string{{"--region", site.Region}}
	if site.Endpoint != "" {
		options = append(options, []string{"--endpoint-url", site.Endpoint})
	}
	options = append(options, q.options...)
	if len(q.literal) > 0 {
		options = append(options, []string{"--cli-input-json", toJSON(q.literal)})
	}
	var b strings.Builder
	b.WriteString("aws ec2 run-instances")
	for _, option := range options {
		b.WriteString(" \\\n ")
		for _, word := range option {
			b.WriteString(" " + shellescape.Quote(word))
		}
	}
	return b.String()
}

func toJSON(v any) string {
	var b strings.Builder
	e := json.NewEncoder(&b)
	e.SetEscapeHTML(false)
	e.Encode(v) // strings, numbers and their collections cannot fail
	return strings.TrimSuffix(b.String(), "\n")
}
