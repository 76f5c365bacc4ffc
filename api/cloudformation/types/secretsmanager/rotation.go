package secretsmanager

import (
	"context"

	"eucad/api/cloudformation/resource"
)

const rotationProperties = "RotateImmediatelyOnUpdate RotationLambdaARN RotationRules.AutomaticallyAfterDays " +
	"RotationRules.Duration RotationRules.ScheduleExpression"

// rotationType has the ARN of its secret as its physical ID.
func rotationType() *resource.Type {
	return &resource.Type{
		Create: resource.Operation{Coded: "SecretId " + rotationProperties, Do: rotate}, Overwrites: true,
		Setters: []resource.Operation{{Coded: rotationProperties, Do: rotate}},
		Delete: resource.Operation{Do: func(ctx context.Context, s *resource.Step) error {
			return resource.Ignore(s.Do(ctx, api+"CancelRotateSecret", resource.Values{"SecretId": s.ID}), scheduled)
		}},
		Read:       resource.Operation{Action: api + "DescribeSecret", Keys: "SecretId"},
		Gone:       func(item resource.Values) bool { return !item.Bool("RotationEnabled") },
		Attributes: map[string]string{"Id": "ID"},
		Refused:    "ExternalSecretRotationMetadata ExternalSecretRotationRoleArn HostedRotationLambda",
		Check:      func(p resource.Values) []resource.Problem { return resource.Require(p, "RotationLambdaARN") },
	}
}

// rotate continues a rotation that is unfinished, because Secrets Manager would otherwise refuse the new settings.
func rotate(ctx context.Context, s *resource.Step) error {
	token, err := resource.Remember(s, "token", func() (string, error) {
		secret, err := s.Read(ctx, api+"DescribeSecret", resource.Values{"SecretId": s.New["SecretId"]})
		if pending := versionWith(secret, "AWSPENDING"); pending != "" && pending != versionWith(secret, "AWSCURRENT") {
			return pending, nil
		}
		return digest([]any{s.Unique, s.Token}), err
	})
	if err != nil {
		return err
	}
	out, err := s.Write(ctx, api+"RotateSecret", resource.Values{"SecretId": s.New["SecretId"],
		"ClientRequestToken": token, "RotateImmediately": s.New["RotateImmediatelyOnUpdate"],
		"RotationLambdaARN": s.New["RotationLambdaARN"], "RotationRules": s.New["RotationRules"]})
	if err == nil {
		s.ID = out.String("ARN")
	}
	return err
}
