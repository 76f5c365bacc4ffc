package instance

import (
	"encoding/json/jsontext"
	"encoding/json/v2"
	"reflect"
	"strconv"
	"strings"

	"eucad/api/console/lookup"
	"eucad/api/query"
	"eucad/store/cloud"
)

// command returns the AWS CLI's command for the same call as input.
func (s spec) command(site cloud.Site) string {
	in := s.input()
	var options [][]string
	literal := map[string]string{} // members for --cli-input-json
	text := func(flag, member, value string) {
		scheme, _, isURL := strings.Cut(value, "://")
		loaded := isURL && (scheme == "file" || scheme == "fileb" || scheme == "http" || scheme == "https")
		switch {
		case value == "":
		case loaded || value[0] == '-': // as an argument, the CLI would load it or take it for a flag
			literal[member] = value
		default:
			options = append(options, []string{flag, value})
		}
	}
	structure := func(flag string, value any) {
		if !reflect.ValueOf(value).IsNil() {
			options = append(options, []string{flag, toJSON(value)})
		}
	}
	text("--image-id", "ImageId", s.image)
	text("--instance-type", "InstanceType", s.kind)
	options = append(options, []string{"--count", strconv.Itoa(s.count)})
	text("--key-name", "KeyName", s.key)
	text("--subnet-id", "SubnetId", query.Val(in.SubnetId))
	if in.SecurityGroupIds != nil {
		options = append(options, append([]string{"--security-group-ids"}, in.SecurityGroupIds...))
	}
	structure("--network-interfaces", in.NetworkInterfaces)
	structure("--block-device-mappings", in.BlockDeviceMappings)
	structure("--iam-instance-profile", in.IamInstanceProfile)
	structure("--hibernation-options", in.HibernationOptions)
	structure("--instance-market-options", in.InstanceMarketOptions)
	structure("--tag-specifications", in.TagSpecifications)
	text("--user-data", "UserData", s.userData) // the CLI encodes it
	if len(literal) > 0 {
		structure("--cli-input-json", literal)
	}
	return lookup.Command(site, "run-instances", options...)
}

func toJSON(v any) string {
	// With these options, no wire type can fail.
	text, _ := json.Marshal(v, json.OmitZeroStructFields(true), json.Deterministic(true), jsontext.AllowInvalidUTF8(true))
	return string(text)
}
