package ec2

import (
	"context"

	"eucad/api/cloudformation/resource"
)

func keyPair() *resource.Type {
	return &resource.Type{
		Create:  operation{Coded: "KeyFormat KeyName KeyType PublicKeyMaterial", Do: createKeyPair},
		InPlace: "Tags", // AWS's replacement always fails, because the name is taken
		Get: func(ctx context.Context, s *resource.Step) (values, error) {
			item, err := describe(ctx, s, "KeyPair", s.Attributes.String("KeyPairId"))
			if s.New.String("PublicKeyMaterial") != "" {
				delete(item, "KeyType") // an imported key has its own
			}
			return item, err
		},
		Delete: operation{Do: func(ctx context.Context, s *resource.Step) error {
			if s.Attributes.Bool("stored") {
				err := s.Do(ctx, "ssm:DeleteParameter", values{"Name": keyParameter(s)})
				if resource.Ignore(err, "NotFound") != nil {
					return err
				}
			}
			return s.Do(ctx, "ec2:DeleteKeyPair", pick(s.Attributes, "KeyPairId"))
		}},
		Tags: taggingByAttribute("key-pair", "KeyPairId"), Attributes: names{"KeyPairId": "", "KeyFingerprint": ""},
	}
}

func keyParameter(s *resource.Step) string { return "/ec2/keypair/" + s.Attributes.String("KeyPairId") }

func createKeyPair(ctx context.Context, s *resource.Step) error {
	action, in := "ec2:CreateKeyPair", pick(s.New, "KeyFormat KeyName KeyType")
	if s.New.String("PublicKeyMaterial") != "" {
		action, in = "ec2:ImportKeyPair", pick(s.New, "KeyName PublicKeyMaterial")
	}
	out, err := s.Write(ctx, action, tagged(s, "key-pair", in))
	if err != nil {
		return err
	}
	s.ID = out.String("KeyName")
	s.Attributes["KeyPairId"], s.Attributes["KeyFingerprint"] = out["KeyPairId"], out["KeyFingerprint"]
	if !out.Has("KeyMaterial") {
		return nil
	}
	err = s.Do(ctx, "ssm:PutParameter",
		values{"Name": keyParameter(s), "Type": "SecureString", "Value": out["KeyMaterial"]})
	s.Attributes["stored"] = err == nil
	return err
}
