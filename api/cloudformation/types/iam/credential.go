package iam

import (
	"context"
	"encoding/base32"
	"encoding/base64"
	"fmt"
	"time"

	"eucad/api/cloudformation/resource"
	"eucad/store/module/iam"
)

func accessKeyType() *resource.Type {
	return &resource.Type{
		Create: resource.Operation{Coded: "UserName Serial", // a new Serial only replaces the key
			Do: func(ctx context.Context, s *resource.Step) error {
				out, err := s.Write(ctx, "iam:CreateAccessKey", resource.Values{"UserName": s.New["UserName"]})
				s.ID, s.Attributes["SecretAccessKey"] = out.String("AccessKey.AccessKeyId"), out.Get("AccessKey.SecretAccessKey")
				return err
			}},
		Setters: []resource.Operation{{Action: "iam:UpdateAccessKey", ID: "AccessKeyId", Keys: "UserName",
			Properties: "Status", Defaults: resource.Values{"Status": "Active"}}},
		Delete: resource.Operation{Action: "iam:DeleteAccessKey", ID: "AccessKeyId", Keys: "UserName"},
		Get: func(ctx context.Context, s *resource.Step) (resource.Values, error) {
			out, err := s.Read(ctx, "iam:ListAccessKeys", resource.Values{"UserName": s.New["UserName"]})
			for _, key := range out.Maps("AccessKeyMetadata") {
				if key.String("AccessKeyId") == s.ID {
					return resource.Values{"Status": key["Status"]}, nil
				}
			}
			return nil, err
		},
		Attributes: map[string]string{"Id": "ID", "SecretAccessKey": ""}, Secret: "SecretAccessKey",
	}
}

func providerType() *resource.Type {
	const arn = "OpenIDConnectProviderArn"
	return &resource.Type{
		Create: resource.Operation{Action: "iam:CreateOpenIDConnectProvider"}, ID: arn,
		Setters: []resource.Operation{
			{Action: "iam:UpdateOpenIDConnectProviderThumbprint", ID: arn, Properties: "ThumbprintList",
				Defaults: resource.Values{"ThumbprintList": []any{}}},
			{Coded: "ClientIdList", Do: func(ctx context.Context, s *resource.Step) (err error) {
				each := func(action string, ids []any) {
					for i := 0; err == nil && i < len(ids); i++ {
						err = s.Do(ctx, action, resource.Values{arn: s.ID, "ClientID": ids[i]})
					}
				}
				removed, added := resource.Diff(s.Old.List("ClientIdList"), s.New.List("ClientIdList"))
				each("iam:RemoveClientIDFromOpenIDConnectProvider", removed)
				each("iam:AddClientIDToOpenIDConnectProvider", added)
				return err
			}},
		},
		Delete:     resource.Operation{Action: "iam:DeleteOpenIDConnectProvider", ID: arn},
		Read:       resource.Operation{Action: "iam:GetOpenIDConnectProvider", ID: arn},
		Attributes: map[string]string{"Arn": "ID"},
		Actual: func(_ context.Context, _ *resource.Step, item resource.Values) error {
			item["Url"] = "https://" + item.String("Url")
			item.Unset("ClientIDList ThumbprintList")
			return nil
		},
		Tags:  tagging("OpenIDConnectProvider", arn),
		Check: func(p resource.Values) []resource.Problem { return resource.Require(p, "Url") },
	}
}

func certificateType() *resource.Type {
	const name = "ServerCertificateName"
	return &resource.Type{
		Name: name, MaxName: 128,
		Create: resource.Operation{Action: "iam:UploadServerCertificate"}, ID: "$" + name,
		Setters: []resource.Operation{setPath("ServerCertificate")},
		Delete:  resource.Operation{Action: "iam:DeleteServerCertificate", ID: name},
		Get: func(ctx context.Context, s *resource.Step) (resource.Values, error) {
			out, err := s.Read(ctx, "iam:GetServerCertificate", resource.Values{name: s.ID})
			if err != nil {
				return nil, err
			}
			item := out.Map("ServerCertificate.ServerCertificateMetadata")
			item["Tags"] = out.Get("ServerCertificate.Tags")
			return item, nil
		},
		Attributes: map[string]string{"Arn": "Arn"},
		Tags:       tagging("ServerCertificate", name),
		Check:      func(p resource.Values) []resource.Problem { return resource.Require(p, "CertificateBody PrivateKey") },
	}
}

// deviceType enables a device with a seed that nobody learns, as AWS does. Each update therefore makes a new device.
func deviceType() *resource.Type {
	const serial = "SerialNumber"
	tags := resource.TagCalls{Add: "iam:TagMFADevice", Remove: "iam:UntagMFADevice", List: "iam:ListMFADeviceTags",
		Member: serial, NoSystem: true}.Tagging()
	tags.Later = true
	return &resource.Type{
		Name: "VirtualMfaDeviceName", Recreate: true,
		Create: resource.Operation{Coded: "VirtualMfaDeviceName Path Users", Do: createDevice},
		Delete: resource.Operation{Action: "iam:DeleteVirtualMFADevice", ID: serial,
			Prepare: func(ctx context.Context, s *resource.Step, _ resource.Values) error {
				if name := s.Attributes.String(deviceUser); name != "" {
					err := s.Do(ctx, "iam:DeactivateMFADevice", resource.Values{serial: s.ID, "UserName": name})
					return resource.Ignore(err, "NotFound")
				}
				return nil
			}},
		Get:        describeDevice,
		Attributes: map[string]string{serial: "ID"},
		Tags:       tags,
		Check:      func(p resource.Values) []resource.Problem { return atMostOne(p, "Users") },
	}
}

// deviceUser is a private attribute, which names the user for whom the stack has enabled the device.
const deviceUser = "enabled for"

func createDevice(ctx context.Context, s *resource.Step) error {
	out, err := s.Write(ctx, "iam:CreateVirtualMFADevice",
		resource.Values{"VirtualMFADeviceName": s.New["VirtualMfaDeviceName"], "Path": s.New["Path"]})
	s.ID, s.Attributes[deviceUser] = out.String("VirtualMFADevice.SerialNumber"), ""
	users := s.New.Strings("Users")
	if err != nil || len(users) == 0 {
		return err
	}
	text, _ := base64.StdEncoding.DecodeString(out.String("VirtualMFADevice.Base32StringSeed")) // an output's bytes
	seed, err := base32.StdEncoding.DecodeString(string(text))
	if err != nil {
		return fmt.Errorf("decode the seed of %s: %w", s.ID, err)
	}
	now := s.DB.Now()
	err = s.Do(ctx, "iam:EnableMFADevice", resource.Values{"SerialNumber": s.ID, "UserName": users[0],
		"AuthenticationCode1": iam.MFACode(seed, now.Add(-30*time.Second)), "AuthenticationCode2": iam.MFACode(seed, now)})
	if err = resource.Ignore(err, "EntityAlreadyExists"); err == nil { // an earlier run had other codes
		s.Attributes[deviceUser] = users[0]
	}
	return err
}

func describeDevice(ctx context.Context, s *resource.Step) (resource.Values, error) {
	for in := (resource.Values{"MaxItems": maxItems}); ; {
		out, err := s.Read(ctx, "iam:ListVirtualMFADevices", in)
		for _, d := range out.Maps("VirtualMFADevices") {
			if d.String("SerialNumber") == s.ID {
				return resource.Values{"Users": d.List("User.UserName")}, nil
			}
		}
		if in["Marker"] = out["Marker"]; in["Marker"] == nil {
			return nil, err
		}
	}
}
