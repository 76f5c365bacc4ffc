package ssm

import (
	"cmp"
	"context"
	"slices"
	"strings"

	ec2 "eucad/api/ec2/wire"
	"eucad/api/query"
	"eucad/api/service"
	"eucad/api/service/tags"
	"eucad/api/ssm/wire"
	"eucad/store"
	"eucad/store/base/javaregexp"
	"eucad/store/base/lazy"
	"eucad/store/cloud"
	"eucad/store/module/ssm"
)

const (
	tierStandard    = "Standard"
	tierAdvanced    = "Advanced"
	tierIntelligent = "Intelligent-Tiering"

	maxStandardValue = 4 << 10 // bytes
	maxAdvancedValue = 8 << 10

	dataImage = "aws:ec2:image"
)

func tierOf(v ssm.Version) string {
	if v.Advanced {
		return tierAdvanced
	}
	return tierStandard
}

// A put is a PutParameter request that has passed its slow checks.
type put struct {
	In   *wire.PutParameterInput
	tags map[string]string

	checked ssm.Version
}

// preparePut matches a pattern and asks EC2 for an image, which can be too slow for the write transaction.
func (s *server) preparePut(ctx context.Context, in *wire.PutParameterInput) (*put, error) {
	in.Name = new(strings.Trim(*in.Name, " "))
	r := &put{In: in}
	if err := cmp.Or(s.checkPut(ctx, in), tagRules.Add(ctx, &r.tags, tags.From(in.Tags))); err != nil {
		return nil, err
	}
	err := s.DB.Read(ctx, func(rx store.Rx) (err error) {
		_, r.checked, err = s.nextVersion(ctx, rx, in)
		return err
	})
	if err != nil {
		return nil, err
	}
	return r, cmp.Or(checkPattern(r.checked), s.checkImage(ctx, r.checked))
}

// putParameter creates a parameter or adds a version.
func (s *server) putParameter(ctx context.Context, tx store.Tx, r *put) (*wire.PutParameterOutput, error) {
	p, v, err := s.nextVersion(ctx, tx, r.In)
	if err != nil {
		return nil, err
	}
	if v.AllowedPattern != r.checked.AllowedPattern || v.DataType != r.checked.DataType {
		return nil, cloud.Faultf("TooManyUpdates", "There are concurrent updates for this parameter. Try again.")
	}
	if v.Type == ssm.SecureString {
		if err := s.encrypt(ctx, tx, &p, &v); err != nil {
			return nil, err
		}
	}
	if err = p.Put(ctx, tx, v); err == nil && len(r.tags) > 0 {
		err = p.Tag(ctx, tx, r.tags)
	}
	operation := "Update"
	if p.Latest.Number == 1 {
		operation = "Create"
	}
	if err == nil {
		err = s.emit(ctx, tx, &p, operation, nil)
	}
	return &wire.PutParameterOutput{Version: &p.Latest.Number, Tier: new(tierOf(v))}, err
}

// checkPut checks what does not depend on the stored parameter.
func (s *server) checkPut(ctx context.Context, in *wire.PutParameterInput) error {
	if err := ssm.CheckOwnName(*in.Name); err != nil {
		return err
	}
	policies := strings.Join(strings.Fields(query.Val(in.Policies)), "")
	switch {
	case len(ssm.ARN(s.Site.Region, service.Account(ctx), *in.Name)) > ssm.MaxARN:
		return ssm.Invalid("Parameter name: can have at most %d characters, including its ARN.", ssm.MaxARN)
	case *in.Value == "":
		return service.Violation(ctx, "value", "have length greater than or equal to 1")
	case !slices.Contains([]string{"", ssm.DataText, dataImage}, query.Val(in.DataType)):
		return ssm.Invalid("The following data type is not supported: %s (Data type names are all lowercase.)",
			cloud.Clip(query.Val(in.DataType)))
	case !slices.Contains([]string{"", "[]", "[{}]"}, policies): // the last two remove all policies
		return cloud.Faultf("InvalidPolicyTypeException", "Parameter policies are not supported by this cloud.")
	case query.Val(in.Overwrite) && len(in.Tags) > 0:
		return ssm.Invalid("Invalid request: tags and overwrite can't be used together. To create a parameter with " +
			"tags, please remove overwrite flag. To update tags for an existing parameter, please use " +
			"AddTagsToResource or RemoveTagsFromResource.")
	}
	return nil
}

// nextVersion returns the parameter that a request names, and the version that it would add. What
// the request leaves out is taken from the latest version.
func (s *server) nextVersion(
	ctx context.Context, r store.Reader, in *wire.PutParameterInput,
) (ssm.Parameter, ssm.Version, error) {
	p, exists, err := ssm.Find(ctx, r, service.Account(ctx), *in.Name)
	v, tier := p.Latest, query.Val(in.Tier)
	switch {
	case err != nil:
		return p, v, err
	case exists && !query.Val(in.Overwrite):
		return p, v, cloud.Faultf("ParameterAlreadyExists", "The parameter already exists. To overwrite this value, "+
			"set the overwrite option in the request to true.")
	case !exists && in.Type == nil:
		return p, v, ssm.Invalid("A parameter type is required when you create a parameter.")
	case v.Advanced && tier == tierStandard:
		return p, v, ssm.Invalid("This parameter uses the advanced-parameter tier. You can't downgrade a parameter " +
			"from the advanced-parameter tier to the standard-parameter tier. If necessary, you can delete the " +
			"advanced parameter and recreate it as a standard parameter.")
	case !exists:
		p = ssm.Parameter{AccountID: service.Account(ctx), Name: *in.Name}
	}
	v.Value, v.Type = *in.Value, *cmp.Or(in.Type, &v.Type)
	v.DataType = cmp.Or(query.Val(in.DataType), v.DataType, ssm.DataText)
	v.EncryptedFor = ""
	v.ModifiedBy, _ = query.FromContext(ctx).Principal.Identity(service.Account(ctx))
	v.Description = *cmp.Or(in.Description, &v.Description)
	v.AllowedPattern = *cmp.Or(in.AllowedPattern, &v.AllowedPattern)
	v.Advanced = v.Advanced || tier == tierAdvanced || tier == tierIntelligent && len(v.Value) > maxStandardValue
	if v.Type == ssm.SecureString {
		v.KeyID = cmp.Or(query.Val(in.KeyId), v.KeyID, defaultKey)
	} else {
		v.KeyID = query.Val(in.KeyId)
	}
	return p, v, checkVersion(v, p.Latest)
}

// nestedReference matches what other services would expand as a parameter.
var nestedReference = lazy.Regexp(`\{\{(\s*[\w/][^{}]*|\s*)\}\}`)

// checkVersion lets a value that is already stored pass, so that its other settings can still change.
func checkVersion(v, latest ssm.Version) error {
	switch {
	case v.Advanced && len(v.Value) > maxAdvancedValue:
		return ssm.Invalid("Advanced tier parameters support a maximum parameter value of %d characters.",
			maxAdvancedValue)
	case !v.Advanced && len(v.Value) > maxStandardValue:
		return ssm.Invalid("Standard tier parameters support a maximum parameter value of %d characters. To create a "+
			"larger parameter value, upgrade the parameter to use the advanced-parameter tier.", maxStandardValue)
	case v.Type != ssm.SecureString && v.KeyID != "":
		return ssm.Invalid("KeyId is required for SecureString type parameter only.")
	case v.Type != ssm.SecureString && v.Value != latest.Value && nestedReference.MatchString(v.Value):
		return ssm.Invalid(`Parameter value can't nest another parameter. Do not use "{{}}" in the value.`)
	case v.DataType == dataImage && v.Type != ssm.String:
		return ssm.Invalid("The data type %s requires the parameter type String.", dataImage)
	}
	return nil
}

// checkImage refuses an aws:ec2:image value that names no image which the caller can see. AWS
// answers with success and drops the version later, which leaves the caller without a reason.
func (s *server) checkImage(ctx context.Context, v ssm.Version) error {
	if v.DataType != dataImage {
		return nil
	}
	if cloud.CheckID("ami", v.Value) != nil { // before it can reach the audit trail as an image id
		return ssm.Invalid("A value of the data type %s must be an image id such as ami-0123456789abcdef0.", dataImage)
	}
	out, err := service.Call[ec2.DescribeImagesOutput](ctx, s.Client, &ec2.DescribeImagesInput{
		Filters: []ec2.Filter{{Name: new("image-id"), Values: []string{v.Value}}}, IncludeDeprecated: new(true)}, "")
	if err == nil && len(out.Images) == 0 {
		return ssm.Invalid("The image %s does not exist, or is not shared with this account.", v.Value)
	}
	return err
}

// checkPattern checks that the allowed pattern matches the whole value.
func checkPattern(v ssm.Version) error {
	matches, err := javaregexp.Compile(v.AllowedPattern, len(v.Value))
	if err != nil {
		return cloud.Faultf("InvalidAllowedPatternException", "The allowed pattern is not a valid regular expression.")
	}
	if ok, err := matches(v.Value); err != nil {
		return cloud.Faultf("InvalidAllowedPatternException", "The allowed pattern takes too long to match this value.")
	} else if ok {
		return nil
	}
	return cloud.Faultf("ParameterPatternMismatchException",
		"Parameter value, cannot be validated against allowedPattern: %s", v.AllowedPattern)
}
