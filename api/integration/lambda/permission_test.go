package lambda

import (
	"fmt"
	"net/http"
	"testing"

	"eucad/api/lambda/wire"
	"eucad/api/service"
	"eucad/api/service/servicetest"
	"eucad/store/cloud"
)

func allow(action, resource string) string {
	return servicetest.Policy(fmt.Sprintf(`"Effect": "Allow", "Action": %q, "Resource": %q`, action, resource))
}

func TestPermissions(t *testing.T) {
	inSite(t, func(s *site) {
		in := s.newFunction("f")
		send(s.Root.AddUser("cannot-pass", allow("lambda:*", "*")), in).Fails(denied, "iam:PassRole")
		send(s.Other, in).Fails(denied, "Cross-account pass role")
		arn := s.create("f")
		s.send(&wire.CreateAliasInput{FunctionName: &arn, Name: new("live"), FunctionVersion: new("$LATEST")}).OK()
		user := s.Root.AddUser("caller", allow("lambda:InvokeFunction", arn+":live"))
		dryRun(user, "f:live").OK()
		if r := dryRun(user, "f").Fails(denied); r.Status != http.StatusForbidden {
			t.Errorf("a denial has the status %d", r.Status)
		}
		dryRun(user, "absent").Fails(denied)

		grant := func(id, principal string) *wire.AddPermissionInput {
			return &wire.AddPermissionInput{FunctionName: &arn, StatementId: &id, Principal: &principal,
				Action: new("lambda:InvokeFunction")}
		}
		viaURL := grant("url", "*")
		viaURL.InvokedViaFunctionUrl = new(true)
		s.send(viaURL).OK()
		dryRun(s.Other, arn).Fails(denied)
		s.send(grant("other", s.Other.Account)).OK(s.Other.Account + ":root")
		s.send(grant("other", "*")).Fails(conflict)
		s.send(grant("bad", "nobody")).Fails(invalid, "principal was invalid")
		dryRun(s.Other, arn).OK()
		dryRun(s.Other, arn+":live").Fails(denied)
		dryRun(s.Other.AddUser("nobody"), arn).Fails(denied)
		send(s.Other, &wire.GetFunctionInput{FunctionName: &arn}).Fails(denied)
		s.send(&wire.RemovePermissionInput{FunctionName: &arn, StatementId: new("other"), RevisionId: new("old")}).
			Fails(stale)
		s.send(&wire.RemovePermissionInput{FunctionName: &arn, StatementId: new("other")}).OK()
		dryRun(s.Other, arn).Fails(denied)

		fromBucket := grant("s3", "s3.amazonaws.com")
		fromBucket.SourceArn, fromBucket.SourceAccount = new("arn:aws:s3:::uploads"), &s.Root.Account
		s.send(fromBucket).OK()
		s.send(&wire.GetPolicyInput{FunctionName: &arn}).OK(`\"ArnLike\":{\"AWS:SourceArn\":\"arn:aws:s3:::uploads\"}`)
		d := service.Deps{DB: s.FrontEnd().DB(), Site: cloud.Site{Region: "test-1"}}
		for bucket, want := range map[string]string{"uploads": "", "another": denied} {
			ctx := d.AsService(s.t.Context(),
				service.Source{Service: "s3.amazonaws.com", Account: s.Root.Account, ARN: "arn:aws:s3:::" + bucket})
			_, err := service.Call[wire.InvokeOutput](ctx, s.API().(*service.Handler),
				&wire.InvokeInput{FunctionName: &arn, InvocationType: new("DryRun"), Payload: []byte("{}")}, "")
			if cloud.FaultCode(err) != want || want == "" && err != nil {
				t.Errorf("a call for the bucket %s: %v, want %q", bucket, err, want)
			}
		}

		s.send(grant("other", s.Other.Account)).OK()
		s.send(&wire.DeleteFunctionInput{FunctionName: &arn}).OK()
		s.create("f")
		dryRun(s.Other, arn).Fails(denied)
	})
}
