package lambda

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"eucad/api/admin"
	"eucad/api/lambda/lambdatest"
	"eucad/api/lambda/wire"
	"eucad/roles/sim"
	"eucad/scripts/tier"
	"eucad/store"
	"eucad/store/backup"
	"eucad/store/backup/content"
	"eucad/store/backup/item"
	"eucad/store/module/lambda"
	"eucad/store/object"
)

func (s *site) objects() *object.Store { return s.FrontEnd().Disks.S3.Store }

func (s *site) wantFiles(want int) {
	s.t.Helper()
	files, err := s.objects().Folder(lambda.Folder).List(s.t.Context())
	if err != nil || len(files) != want {
		s.t.Fatalf("the files of code = %v, %v; want %d", files, err, want)
	}
}

func (s *site) wantFile(code lambda.Code, want []byte) {
	s.t.Helper()
	var got bytes.Buffer
	err := s.objects().Folder(lambda.Folder).Get(s.t.Context(), code.File, &got)
	if err != nil || !bytes.Equal(got.Bytes(), want) {
		s.t.Fatalf("%s = %.100q, %v; want %.100q", code.File, got.Bytes(), err, want)
	}
}

func (s *site) operator(method, path string, in any) {
	s.t.Helper()
	body, err := json.Marshal(in)
	s.Must(err)
	w := httptest.NewRecorder()
	s.FrontEnd().Admin().ServeHTTP(w, httptest.NewRequest(method, path, bytes.NewReader(body)))
	if w.Code != http.StatusOK {
		s.t.Fatalf("%s %s = %d %s", method, path, w.Code, w.Body)
	}
}

func (s *site) deleteAccount(name string) {
	s.t.Helper()
	s.operator(http.MethodDelete, "/accounts/"+name, nil)
	time.Sleep(2 * time.Minute)
}

func newLayer(name string, code []byte) *wire.PublishLayerVersionInput {
	return &wire.PublishLayerVersionInput{LayerName: &name, Content: &wire.LayerVersionContentInput{ZipFile: code},
		CompatibleRuntimes: []string{"nodejs26.x"}}
}

func TestLayersOutliveTheirOwners(t *testing.T) {
	inSite(t, func(s *site) {
		own := s.send(newLayer("own", zipOf("own"))).OK().Field("LayerVersionArn")
		large := s.send(newLayer("own", bomb(250<<20))).OK(`"Version":2`).Field("LayerVersionArn")
		shared := send(s.Other, newLayer("shared", zipOf("shared"))).OK().Field("LayerVersionArn")
		s.send(&wire.GetLayerVersionByArnInput{Arn: &own}).OK(`"Version":1`)
		if got := s.send(&wire.ListLayersInput{CompatibleRuntime: new("nodejs26.x")}).OK(large).Body; strings.Contains(got,
			own) {
			t.Errorf("ListLayers has an older version: %s", got)
		}
		s.send(&wire.ListLayerVersionsInput{LayerName: new("own"), CompatibleRuntime: new("nodejs26.x")}).OK(own, large)
		s.send(&wire.ListLayersInput{CompatibleRuntime: new("nodejs26.x"), CompatibleArchitecture: new("arm64")}).
			OK(`"Layers":[]`)
		in := s.newFunction("f")
		in.Layers = []string{own, large}
		s.send(in).Fails(invalid, "Two different versions")
		in.Layers = []string{large}
		s.send(in).Fails(invalid, "combined with layers")
		in.Layers = []string{own, shared}
		s.send(in).Fails(denied, "public layers")
		send(s.Other, &wire.AddLayerVersionPermissionInput{LayerName: new("shared"), VersionNumber: new(int64(1)),
			StatementId: new("s"), Action: new("lambda:GetLayerVersion"), Principal: &s.Root.Account}).OK()
		arn := s.send(in).OK(own, shared).Field("FunctionArn")

		for _, number := range []int64{1, 2} {
			s.send(&wire.DeleteLayerVersionInput{LayerName: new("own"), VersionNumber: &number}).OK()
		}
		s.send(&wire.ListLayerVersionsInput{LayerName: new("own")}).OK(`"LayerVersions":[]`)
		s.wantFiles(6) // with that of the refused function, which has yet to expire
		s.deleteAccount("second")
		s.wantFiles(5)
		s.send(&wire.UpdateFunctionConfigurationInput{FunctionName: &arn, Layers: in.Layers}).OK(own, shared)
		v := s.latest(arn)
		s.wantFile(v.Layers[0].Code, zipOf("own"))
		s.wantFile(v.Layers[1].Code, zipOf("shared"))

		s.Must(s.objects().Folder(lambda.Folder).Delete(s.t.Context(), v.Code.File))
		report, err := (&content.Checker{Read: s.FrontEnd().DB().Read, Objects: s.objects()}).Check(s.t.Context(), false)
		if err != nil || !strings.Contains(fmt.Sprint(report.Missing), v.Code.File) {
			t.Errorf("eucad check finds %v, %v; want %s", report.Missing, err, v.Code.File)
		}
	})
}

func (s *site) restore(path string, in admin.ItemRestore) {
	options := backup.RestoreOptions{Item: item.Name{Noun: in.Noun, ID: in.ID}}
	s.Must(backup.ExtractItem(s.t.Context(), s.config.Dir, path, options, func(tmp, _ string) error {
		in.Dir = filepath.Base(tmp)
		s.operator(http.MethodPost, "/restores", in)
		return nil
	}))
}

func TestDeletedFunctionsAndLayersReturn(t *testing.T) {
	tier.Require(t, tier.Recovery)
	inSite(t, func(s *site) {
		s.addNode("n1", 2)
		layer := s.send(newLayer("lib", zipOf("one"))).OK().Field("LayerVersionArn")
		s.send(newLayer("lib", zipOf("two"))).OK()
		for _, name := range []string{"f", "g"} {
			s.run(name, func(c lambdatest.Call) ([]byte, error) { return c.Code, nil }, func(in *wire.CreateFunctionInput) {
				in.Layers, in.Publish = []string{layer}, new(true)
			})
		}
		s.send(&wire.CreateAliasInput{FunctionName: new("f"), Name: new("live"), FunctionVersion: new("1")}).OK()
		s.send(&wire.UpdateFunctionCodeInput{FunctionName: new("f"), ZipFile: zipOf("newer")}).OK()
		s.send(&wire.AddPermissionInput{FunctionName: new("f"), StatementId: new("all"), Principal: new("*"),
			Action: new("lambda:InvokeFunction")}).OK()
		saved, err := backup.MakeFull(s.t.Context(), s.config.Dir, backup.Options{To: s.t.TempDir()}, nil, time.Now())
		s.Must(err)
		expired := s.latest(s.send(&wire.GetFunctionInput{FunctionName: new("f")}).Field("FunctionArn")).Code.File
		s.send(&wire.DeleteFunctionInput{FunctionName: new("f")}).OK()
		s.send(&wire.DeleteFunctionInput{FunctionName: new("g")}).OK()
		s.send(&wire.DeleteLayerVersionInput{LayerName: new("lib"), VersionNumber: new(int64(1))}).OK()
		s.Must(s.objects().Folder(lambda.Folder).Delete(s.t.Context(), expired))

		s.restore(saved.Path, admin.ItemRestore{Noun: "function", ID: "f"})
		s.invoke("f:live", "").OK(string(zipOf("f")))
		s.invoke("f", "").OK(string(zipOf("newer")))
		s.send(&wire.GetPolicyInput{FunctionName: new("f")}).Fails(notFound)
		s.send(&wire.PublishVersionInput{FunctionName: new("f")}).OK(`"Version":"2"`)
		s.invoke("g", "").Fails(notFound)

		s.restore(saved.Path, admin.ItemRestore{Noun: store.AccountItem.Noun, ID: s.Root.Account, Deleted: true})
		s.wantCode("g", zipOf("g"))
		link := s.send(&wire.GetLayerVersionByArnInput{Arn: &layer}).OK().Field("Location")
		if got := s.download(link).Body.Bytes(); !bytes.Equal(got, zipOf("one")) {
			t.Errorf("the layer's code = %q", got)
		}
	}, func(o *sim.Options) { o.Config.Database = "" }) // MakeFull reads SQLite's files
}

func TestAccountReturnsWithItsCodeButNoAccess(t *testing.T) {
	tier.Require(t, tier.Recovery)
	inSite(t, func(s *site) {
		ctx, in := s.t.Context(), s.newFunction("f")
		in.Code.ZipFile = zipOf(strings.Repeat("x", 200<<10)) // too large to be kept in the index
		arn := s.send(in).OK().Field("FunctionArn")
		s.send(&wire.AddPermissionInput{FunctionName: &arn, StatementId: new("all"), Principal: new("*"),
			Action: new("lambda:InvokeFunction")}).OK()
		s.send(&wire.CreateFunctionUrlConfigInput{FunctionName: &arn, AuthType: new("NONE")}).OK()
		saved, err := backup.MakeFull(ctx, s.config.Dir, backup.Options{To: s.t.TempDir()}, nil, time.Now())
		s.Must(err)
		s.deleteAccount("first")
		s.wantFiles(0)

		s.restore(saved.Path, admin.ItemRestore{Noun: store.AccountItem.Noun, ID: s.Root.Account})
		time.Sleep(2 * time.Minute)
		s.wantFile(s.latest(arn).Code, in.Code.ZipFile)
		s.Must(s.Read(ctx, func(ctx context.Context, rx store.Rx) error {
			counts, err := rx.CountResources(ctx, s.Root.Account)
			if counts[lambda.Functions.Kind] != 1 || counts[lambda.Policies.Kind]+counts[lambda.URLs.Kind] > 0 {
				t.Errorf("the account has returned with %v", counts)
			}
			return err
		}))
	}, func(o *sim.Options) { o.Config.Database = "" }) // MakeFull reads SQLite's files
}
