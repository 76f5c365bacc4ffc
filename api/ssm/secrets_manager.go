package ssm

import (
	"context"
	"encoding/json"
	"strings"

	"eucad/api/protocol"
	"eucad/api/query"
	secrets "eucad/api/secretsmanager/wire"
	"eucad/api/service"
	"eucad/api/ssm/wire"
	"eucad/store/cloud"
	"eucad/store/module/ssm"
)

// secretsPath precedes the name of a secret that is read like a parameter.
const secretsPath = "/aws/reference/secretsmanager/"

const secretNotFound, parameterNotFound = "ResourceNotFoundException", "ParameterNotFound"

// getSecret asks Secrets Manager, as the caller. The selector is a version ID or a staging label.
func (s *server) getSecret(ctx context.Context, text string, decrypt *bool) (*wire.Parameter, error) {
	ref, err := s.parse(ctx, text)
	if err != nil {
		return nil, err
	}
	if !query.Val(decrypt) {
		return nil, ssm.Invalid("WithDecryption flag must be True for retrieving a Secret Manager secret.")
	}
	in := &secrets.GetSecretValueInput{SecretId: new(strings.TrimPrefix(ref.name, secretsPath))}
	if len(ref.selector) >= 32 && protocol.Matches(`[0-9A-Fa-f-]+`, ref.selector) {
		in.VersionId = &ref.selector
	} else {
		in.VersionStage = service.Optional(ref.selector)
	}
	v, err := service.Call[secrets.GetSecretValueOutput](ctx, s.Client, in, "")
	if cloud.FaultCode(err) == secretNotFound {
		return nil, cloud.Faultf(parameterNotFound, "Secret %s not found.", ref.name[1:])
	} else if err != nil {
		return nil, err
	}
	source, err := json.Marshal(map[string]any{"ARN": v.ARN, "name": v.Name, "versionId": v.VersionId,
		"secretString": v.SecretString, "secretBinary": v.SecretBinary, "versionStages": v.VersionStages,
		"createdDate": v.CreatedDate})
	return &wire.Parameter{Name: &ref.name, ARN: v.ARN, Type: new(ssm.SecureString), Value: v.SecretString,
		Version: new(int64(0)), LastModifiedDate: v.CreatedDate, SourceResult: new(string(source)),
		Selector: service.Optional(strings.TrimPrefix(text, ref.name))}, err
}
