package access

import (
	"net/url"
	"strings"
	"testing"

	"eucad/api/authz"
	"eucad/api/service"
	"eucad/api/service/servicetest"
	"eucad/roles/sim"
	"eucad/store/cloud"
)

func TestCallS3ObeysBucketPolicies(t *testing.T) {
	t.Parallel()
	site := servicetest.New(t)
	site.Other.REST("s3", "PUT", "/shared", "").OK()
	site.Other.REST("s3", "PUT", "/shared/a%2Bb", "ten bytes.").OK()
	ctx, api := as(t, site, authz.Identity{Account: site.Root.Account})
	get := service.S3Request{Method: "GET", Bucket: "shared", Key: "a+b"}
	if _, err := api.CallS3(t.Context(), get); err != authz.ErrNoPrincipal {
		t.Errorf("without a principal: %v", err)
	}
	if _, err := api.CallS3(ctx, get); cloud.FaultCode(err) != "AccessDenied" {
		t.Errorf("another account's object: %v", err)
	}
	site.Other.REST("s3", "PUT", "/shared?policy=", servicetest.Policy(`"Effect": "Allow", "Action": "s3:GetObject",
		"Principal": {"AWS": "`+site.Root.Account+`"}, "Resource": "arn:aws:s3:::shared/*", "Condition": {
		"Bool": {"aws:SecureTransport": "true", "aws:ViaAWSService": "true"}}`)).OK()
	if body, err := api.CallS3(ctx, get); string(body) != "ten bytes." || err != nil {
		t.Errorf("with a policy: %q, %v", body, err)
	}
	site.Root.REST("s3", "GET", "/shared/a%2Bb", "").Fails("AccessDenied")
	get.MaxBody = 9
	if _, err := api.CallS3(ctx, get); cloud.FaultCode(err) != "EntityTooLarge" {
		t.Errorf("over the limit: %v", err)
	}
}

func TestCallS3CreatesABucketOnce(t *testing.T) {
	t.Parallel()
	site := servicetest.New(t, func(o *sim.Options) { o.Config.Region, o.Zones = "us-east-1", []string{"us-east-1a"} })
	site.Root.REST("s3", "PUT", "/manual", "").OK()
	ctx, api := as(t, site, authz.Identity{Account: site.Root.Account})
	for _, tt := range []struct{ method, bucket, token, want string }{
		{"PUT", "managed", "one", ""},
		{"PUT", "managed", "one", ""},
		{"PUT", "managed", "two", "BucketAlreadyOwnedByYou"},
		{"PUT", "manual", "one", "BucketAlreadyOwnedByYou"},
		{"DELETE", "manual", "one", "NoSuchBucket"},
		{"DELETE", "managed", "two", "NoSuchBucket"},
		{"DELETE", "managed", "one", ""},
	} {
		_, err := api.CallS3(ctx, service.S3Request{Method: tt.method, Bucket: tt.bucket, Token: tt.token})
		if cloud.FaultCode(err) != tt.want || tt.want == "" && err != nil {
			t.Errorf("%v: got %v", tt, err)
		}
	}
	_, err := api.CallS3(ctx, service.S3Request{Method: "PUT", Bucket: "manual", Query: url.Values{"versioning": {""}},
		Body: []byte("<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>")})
	site.Must(err)
	if body := site.Root.REST("s3", "GET", "/manual?versioning=", "").OK().Body; !strings.Contains(body, "Enabled") {
		t.Errorf("versioning is %s", body)
	}
}
