// Package lambda tests Lambda in a simulated cloud.
package lambda

import (
	"archive/zip"
	"bytes"
	"cmp"
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"testing"
	"testing/synctest"

	"eucad/api/lambda/lambdatest"
	"eucad/api/lambda/wire"
	"eucad/api/service/servicetest"
	"eucad/roles/config"
	"eucad/roles/sim"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/schema"
)

const (
	conflict = "ResourceConflictException"
	denied   = "AccessDeniedException"
	invalid  = "InvalidParameterValueException"
	notFound = "ResourceNotFoundException"
	stale    = "PreconditionFailedException"
)

// A site is a cloud in virtual time. Root has the default quotas, and a role without permissions that trusts Lambda.
type site struct {
	*servicetest.Site
	t      *testing.T
	config config.Config
	role   string

	handlers lambdatest.Handlers
}

func inSite(t *testing.T, test func(*site), change ...func(*sim.Options)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := &site{t: t}
		s.Site = servicetest.New(t, append(change, func(o *sim.Options) {
			s.config, o.Development.Functions = o.Config, s.handlers.Connect
		})...)
		s.Must(s.Write(t.Context(), func(ctx context.Context, tx store.Tx) error {
			a, _, err := store.Accounts.Find(ctx, tx, s.Root.Account)
			a.Limits = cloud.Limits{}
			return cmp.Or(err, store.Accounts.Put(ctx, tx, a))
		}))
		s.role = addRole(s.Root, "run", "lambda.amazonaws.com")
		test(s)
		if s.config.Database == "" {
			if problems, err := schema.Check(t.Context(), s.StoreFile()); err != nil || len(problems) > 0 {
				t.Errorf("eucad check: %v, %v", problems, err)
			}
		}
	})
}

func addRole(c *servicetest.Client, name, trusted string) string {
	return c.Query("iam:CreateRole", "RoleName", name, "AssumeRolePolicyDocument", servicetest.Policy(
		`"Effect": "Allow", "Action": "sts:AssumeRole", "Principal": {"Service": "`+trusted+`"}`)).OK().Field("Arn")
}

// attach gives the role one of AWS's policies for service roles.
func (s *site) attach(policy string) {
	s.Root.Query("iam:AttachRolePolicy", "RoleName", "run",
		"PolicyArn", "arn:aws:iam::aws:policy/service-role/"+policy).OK()
}

// send calls the action whose input is in.
func send(c *servicetest.Client, in any) *servicetest.Response {
	method, target, header, body := wire.Model.EncodeRESTJSON(in)
	var pairs []string
	for name := range header {
		pairs = append(pairs, name, header.Get(name))
	}
	return c.REST("lambda", method, target.RequestURI(), string(body), pairs...)
}

func (s *site) send(in any) *servicetest.Response { return send(s.Root, in) }

// zipOf returns an archive with one file, which is not compressed.
func zipOf(content string) []byte {
	var b bytes.Buffer
	w := zip.NewWriter(&b)
	f, _ := w.CreateHeader(&zip.FileHeader{Name: "index.py"}) // a buffer cannot fail
	io.WriteString(f, content)
	w.Close()
	return b.Bytes()
}

// newFunction returns a valid request, whose code is the function's name.
func (s *site) newFunction(name string) *wire.CreateFunctionInput {
	return &wire.CreateFunctionInput{FunctionName: &name, Role: &s.role, Runtime: new("python3.13"),
		Handler: new("index.handler"), Code: &wire.FunctionCode{ZipFile: zipOf(name)}}
}

func (s *site) create(name string) (arn string) {
	s.t.Helper()
	return s.send(s.newFunction(name)).OK().Field("FunctionArn")
}

func (s *site) download(link string) *httptest.ResponseRecorder {
	w := httptest.NewRecorder()
	s.API().ServeHTTP(w, httptest.NewRequestWithContext(s.t.Context(), http.MethodGet, link, nil))
	return w
}

// wantCode compares the ZIP file of a function.
func (s *site) wantCode(name string, want []byte) {
	s.t.Helper()
	w := s.download(s.send(&wire.GetFunctionInput{FunctionName: &name}).OK().Field("Location"))
	if !bytes.Equal(w.Body.Bytes(), want) {
		s.t.Fatalf("the code of %s = %d %.200q, want %.200q", name, w.Code, w.Body, want)
	}
}

// dryRun asks whether a client may call a function.
func dryRun(c *servicetest.Client, name string) *servicetest.Response {
	return send(c, &wire.InvokeInput{FunctionName: &name, InvocationType: new("DryRun")})
}
