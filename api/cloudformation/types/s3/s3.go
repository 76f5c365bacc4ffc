// Package s3 has the resource types AWS::S3::*.
//
// S3 has its own database, so its calls are not recorded in a step's journal, and may be repeated after a crash.
package s3

import (
	"context"
	"net/http"
	"net/url"

	"eucad/api/cloudformation/resource"
	"eucad/api/service"
)

// Types returns S3's types.
func Types() resource.Table {
	return resource.Table{"AWS::S3::Bucket": bucketType(), "AWS::S3::BucketPolicy": policyType()}
}

// A bucket makes the calls of a step.
type bucket struct {
	*resource.Step
	name, token string
}

// own returns the bucket that the resource has created. Another bucket of that name counts as missing.
func own(s *resource.Step) bucket { return bucket{s, s.ID, s.Unique} }

// call makes a request for a subresource, such as "cors", or for the bucket. header has pairs of name and value.
func (b bucket) call(ctx context.Context, method, subresource string, body []byte, header ...string) ([]byte, error) {
	if method != http.MethodGet && b.Old != nil { // the engine rolls back only an update that has stored its journal
		if err := b.Checkpoint(ctx); err != nil {
			return nil, err
		}
	}
	r := service.S3Request{Method: method, Bucket: b.name, Query: url.Values{}, Header: http.Header{}, Body: body,
		Token: b.token, Redact: b.Host.Redact}
	if subresource != "" {
		r.Query.Set(subresource, "")
	}
	for i := 0; i < len(header); i += 2 {
		if header[i+1] != "" {
			r.Header.Set(header[i], header[i+1])
		}
	}
	return b.Client.CallS3(ctx, r)
}

func (b bucket) put(ctx context.Context, subresource string, body []byte, header ...string) error {
	_, err := b.call(ctx, http.MethodPut, subresource, body, header...)
	return err
}

func (b bucket) delete(ctx context.Context, subresource string) error {
	_, err := b.call(ctx, http.MethodDelete, subresource, nil)
	return err
}

func policyType() *resource.Type {
	target := func(s *resource.Step) bucket { return bucket{Step: s, name: s.New.String("Bucket")} }
	put := func(ctx context.Context, s *resource.Step) error {
		return target(s).put(ctx, "policy", []byte(resource.JSON(s.New["PolicyDocument"])))
	}
	return &resource.Type{
		Create: resource.Operation{Coded: "Bucket PolicyDocument", Do: func(ctx context.Context, s *resource.Step) error {
			repeated, err := s.Attempt(ctx)
			if err == nil {
				err = put(ctx, s)
			}
			if err == nil || repeated {
				s.ID = s.New.String("Bucket")
			}
			return err
		}},
		ID: "$Bucket", Overwrites: true,
		Exists: func(ctx context.Context, s *resource.Step) (bool, error) {
			if _, err := target(s).call(ctx, http.MethodGet, "policy", nil); err != nil {
				return false, resource.Ignore(err, "NoSuchBucketPolicy")
			}
			return true, resource.Failf("The bucket policy already exists on bucket %s.", s.New.String("Bucket"))
		},
		Setters: []resource.Operation{{Coded: "PolicyDocument", Do: put}},
		Delete: resource.Operation{Do: func(ctx context.Context, s *resource.Step) error {
			return target(s).delete(ctx, "policy")
		}},
		Get: func(ctx context.Context, s *resource.Step) (resource.Values, error) {
			text, err := target(s).call(ctx, http.MethodGet, "policy", nil)
			return resource.Values{"PolicyDocument": string(text)}, err
		},
	}
}
