// Package secretsmanager has the resource types AWS::SecretsManager::*.
package secretsmanager

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"maps"
	"strings"

	"eucad/api/cloudformation/resource"
	"eucad/store/cloud"
)

const api = "secretsmanager:"

// Types returns Secrets Manager's types.
func Types() resource.Table {
	return resource.Table{
		"AWS::SecretsManager::RotationSchedule":       rotationType(),
		"AWS::SecretsManager::Secret":                 secretType(),
		"AWS::SecretsManager::SecretTargetAttachment": attachmentType(),
		"AWS::SecretsManager::ResourcePolicy": {
			Create: resource.Operation{Action: api + "PutResourcePolicy"}, ID: "ARN", Overwrites: true,
			Exists: func(ctx context.Context, s *resource.Step) (bool, error) {
				out, err := s.Read(ctx, api+"GetResourcePolicy", resource.Values{"SecretId": s.New["SecretId"]})
				return out.Has("ResourcePolicy"), err
			},
			Setters: []resource.Operation{
				{Action: api + "PutResourcePolicy", ID: "SecretId", Properties: "BlockPublicPolicy ResourcePolicy"}},
			Delete: resource.Operation{Do: func(ctx context.Context, s *resource.Step) error {
				return resource.Ignore(s.Do(ctx, api+"DeleteResourcePolicy", resource.Values{"SecretId": s.ID}), scheduled)
			}},
			Get: func(ctx context.Context, s *resource.Step) (resource.Values, error) {
				out, err := s.Read(ctx, api+"GetResourcePolicy", resource.Values{"SecretId": s.ID})
				return out, resource.Ignore(err, scheduled)
			},
			Gone:       func(item resource.Values) bool { return !item.Has("ResourcePolicy") },
			Attributes: map[string]string{"Id": "ID"},
		},
	}
}

// scheduled is the error of a secret that is scheduled for deletion.
const scheduled = "InvalidRequestException"

func secretType() *resource.Type {
	value := "SecretString GenerateSecretString"
	for name := range strings.FieldsSeq("ExcludeCharacters ExcludeLowercase ExcludeNumbers ExcludePunctuation " +
		"ExcludeUppercase GenerateStringKey IncludeSpace PasswordLength RequireEachIncludedType SecretStringTemplate") {
		value += " GenerateSecretString." + name
	}
	return &resource.Type{
		Name: "Name", MaxName: 255,
		Create: resource.Operation{Action: api + "CreateSecret", Coded: value, Prepare: addValue}, ID: "ARN",
		Setters: []resource.Operation{
			{Action: api + "UpdateSecret", ID: "SecretId", Properties: "Description",
				Defaults: resource.Values{"Description": ""}},
			{Action: api + "UpdateSecret", ID: "SecretId", Properties: "KmsKeyId", Defaults: resource.Values{"KmsKeyId": ""}},
			{Coded: value, Do: setValue},
		},
		Delete: resource.Operation{Do: func(ctx context.Context, s *resource.Step) error { // at once, as on AWS
			return s.Do(ctx, api+"DeleteSecret", resource.Values{"SecretId": s.ID, "ForceDeleteWithoutRecovery": true})
		}},
		Read:       resource.Operation{Action: api + "DescribeSecret", ID: "SecretId"},
		Gone:       func(item resource.Values) bool { return item.Has("DeletedDate") },
		Attributes: map[string]string{"Id": "ID"},
		Actual:     resource.Optional("Description KmsKeyId"), // drift detection never reads the value
		Tags:       resource.TagCalls{Add: api + "TagResource", Remove: api + "UntagResource", Member: "SecretId"}.Tagging(),
		Refused:    "ReplicaRegions Type",
		Check:      check,
	}
}

// addValue adds the declared or a generated value to an input.
func addValue(ctx context.Context, s *resource.Step, in resource.Values) (err error) {
	value := s.New["SecretString"]
	if options := s.New.Map("GenerateSecretString"); options != nil {
		value, err = resource.Remember(s, "value", func() (string, error) { return generate(ctx, s, options) })
	}
	if value != nil {
		in["SecretString"], in["ClientRequestToken"] = value, digest([]any{s.Unique, s.Token})
	}
	return err
}

func digest(v any) string { return fmt.Sprintf("%x", sha256.Sum256([]byte(resource.JSON(v)))) }

func generate(ctx context.Context, s *resource.Step, options resource.Values) (string, error) {
	in := maps.Clone(options)
	delete(in, "GenerateStringKey")
	delete(in, "SecretStringTemplate")
	out, err := s.Read(ctx, api+"GetRandomPassword", in)
	if err != nil || !options.Has("SecretStringTemplate") {
		return out.String("RandomPassword"), err
	}
	object, err := resource.ParseObject(options.String("SecretStringTemplate"))
	if err != nil {
		return "", resource.Failf("The SecretStringTemplate %v.", err)
	}
	object[options.String("GenerateStringKey")] = out["RandomPassword"]
	return resource.JSON(object), nil
}

// Private attributes: the version that the last update has replaced, and a digest of the properties that it had.
const replacedVersion, replacedFor = "replaced version", "replaced for"

func valueDigest(p resource.Values) string {
	return digest([]any{p["SecretString"], p["GenerateSecretString"]})
}

// setValue adds a version. A rollback restores the previous version instead, because a newly generated password
// would not be the one that is in use. As on AWS, a secret keeps its value if both properties are removed.
func setValue(ctx context.Context, s *resource.Step) error {
	if s.Rollback && s.Attributes.String(replacedFor) != valueDigest(s.New) { // the update has not come this far
		return nil
	}
	current, err := resource.Remember(s, "current", func() (string, error) { return currentVersion(ctx, s) })
	if err != nil {
		return err
	}
	if previous := s.Attributes.String(replacedVersion); s.Rollback && previous != "" {
		err = s.Do(ctx, api+"UpdateSecretVersionStage", resource.Values{"SecretId": s.ID, "VersionStage": "AWSCURRENT",
			"MoveToVersionId": previous, "RemoveFromVersionId": current})
		if err == nil {
			s.Attributes[replacedFor] = ""
		}
		if !cloud.IsDenial(cloud.FaultCode(err)) { // policies that were written for AWS do not allow it
			return err
		}
	}
	in := resource.Values{"SecretId": s.ID}
	if err := addValue(ctx, s, in); err != nil || !in.Has("SecretString") {
		return err
	}
	if err := s.Do(ctx, api+"UpdateSecret", in); err != nil {
		return err
	}
	s.Attributes[replacedVersion], s.Attributes[replacedFor] = current, valueDigest(s.Old)
	return nil
}

func currentVersion(ctx context.Context, s *resource.Step) (string, error) {
	out, err := s.Read(ctx, api+"DescribeSecret", resource.Values{"SecretId": s.ID})
	return versionWith(out, "AWSCURRENT"), err
}

// versionWith returns the version of a described secret that has a label, or "".
func versionWith(secret resource.Values, label string) string {
	for id, stages := range secret.Map("VersionIdsToStages") {
		if strings.Contains(resource.JSON(stages), `"`+label+`"`) {
			return id
		}
	}
	return ""
}

func check(p resource.Values) (found []resource.Problem) {
	const template = "GenerateSecretString.SecretStringTemplate"
	report := func(path, message string) { found = append(found, resource.Problem{Path: path, Message: message}) }
	if p.Known("SecretString") != "" && p.Map("GenerateSecretString") != nil {
		report("SecretString", "cannot be combined with GenerateSecretString")
	}
	if p.Has(template) != p.Has("GenerateSecretString.GenerateStringKey") {
		report("GenerateSecretString", "needs both SecretStringTemplate and GenerateStringKey, or neither")
	}
	if _, err := resource.ParseObject(cmp.Or(p.Known(template), "{}")); err != nil {
		report(template, err.Error())
	}
	return found
}
