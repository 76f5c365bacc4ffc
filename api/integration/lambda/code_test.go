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
	"eucad/api/lambda/wire"
	"eucad/roles/sim"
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

func TestAccountReturnsWithItsCodeButNoAccess(t *testing.T) {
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

		name := item.Name{Noun: store.AccountItem.Noun, ID: s.Root.Account}
		s.Must(backup.ExtractItem(ctx, s.config.Dir, saved.Path, backup.RestoreOptions{Item: name},
			func(tmp, _ string) error {
				s.operator(http.MethodPost, "/restores",
					admin.ItemRestore{Dir: filepath.Base(tmp), Noun: name.Noun, ID: name.ID})
				return nil
			}))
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
