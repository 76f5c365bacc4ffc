package managed

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"strings"

	"eucad/api/query"
	"eucad/api/service"
	"eucad/api/service/tags"
	"eucad/api/ssm/document"
	"eucad/api/ssm/wire"
	"eucad/store"
	"eucad/store/module/ssm"
)

const active = "Active"

func ownerOf(d *ssm.Document) string { return cmp.Or(d.AccountID, "Amazon") }

func (d *version) describe() *wire.DocumentDescription {
	v, optional := &d.info, service.Optional[string]
	w := &wire.DocumentDescription{Name: &d.Name, Owner: new(ownerOf(&d.Document)), DocumentType: &d.Type,
		Status: new(active), TargetType: optional(d.TargetType), Tags: tags.To[wire.Tag](d.Tags),
		DefaultVersion: new(number(d.Default)), LatestVersion: new(number(d.Latest().Number)),
		DocumentVersion: new(number(v.Number)), VersionName: optional(v.Name), DisplayName: optional(v.DisplayName),
		CreatedDate: &v.Created, DocumentFormat: &v.Format, Hash: &v.Hash, HashType: new("Sha256"),
		SchemaVersion: &v.SchemaVersion, PlatformTypes: v.Platforms, Description: optional(d.content.Description)}
	for _, name := range d.content.ParameterNames() {
		p := d.content.Parameters[name]
		item := wire.DocumentParameter{Name: &name, Type: &p.Type, Description: optional(p.Description)}
		if p.Default != nil {
			item.DefaultValue = new(document.Text(p.Default))
		}
		w.Parameters = append(w.Parameters, item)
	}
	return w
}

func (s *Server) describeDocument(
	ctx context.Context, rx store.Rx, in *wire.DescribeDocumentInput,
) (*wire.DescribeDocumentOutput, error) {
	d, err := s.openVersion(ctx, rx, *in.Name, in.DocumentVersion, in.VersionName)
	if err != nil {
		return nil, err
	}
	return &wire.DescribeDocumentOutput{Document: d.describe()}, nil
}

func (s *Server) getDocument(
	ctx context.Context, rx store.Rx, in *wire.GetDocumentInput,
) (*wire.GetDocumentOutput, error) {
	d, err := s.openVersion(ctx, rx, *in.Name, in.DocumentVersion, in.VersionName)
	if err != nil {
		return nil, err
	}
	format, text := cmp.Or(query.Val(in.DocumentFormat), "JSON"), d.content.JSON
	if format == d.info.Format {
		text = d.source
	} else if format == "YAML" {
		text, err = d.content.YAML()
	}
	w := d.describe()
	return &wire.GetDocumentOutput{Content: &text, DocumentFormat: &format, Name: w.Name, DocumentType: w.DocumentType,
		DocumentVersion: w.DocumentVersion, VersionName: w.VersionName, DisplayName: w.DisplayName,
		CreatedDate: w.CreatedDate, Status: w.Status}, err
}

// describeDocumentPermission lists no accounts, because documents cannot be shared. Terraform asks for each.
func (s *Server) describeDocumentPermission(
	ctx context.Context, rx store.Rx, in *wire.DescribeDocumentPermissionInput,
) (*wire.DescribeDocumentPermissionOutput, error) {
	_, err := s.openDocument(ctx, rx, *in.Name)
	return &wire.DescribeDocumentPermissionOutput{AccountIds: []string{},
		AccountSharingInfoList: []wire.AccountSharingInfo{}}, err
}

func (s *Server) listDocumentVersions(
	ctx context.Context, rx store.Rx, in *wire.ListDocumentVersionsInput,
) (*wire.ListDocumentVersionsOutput, error) {
	d, err := s.openDocument(ctx, rx, *in.Name)
	if err != nil {
		return nil, err
	}
	page, err := service.PageOf(ctx, d.Versions,
		func(v *ssm.DocumentVersion) string { return fmt.Sprint(math.MaxInt64 - v.Number) })
	list := service.Convert(page, func(v *ssm.DocumentVersion) wire.DocumentVersionInfo {
		return wire.DocumentVersionInfo{Name: &d.Name, DocumentVersion: new(number(v.Number)), CreatedDate: &v.Created,
			VersionName: service.Optional(v.Name), DisplayName: service.Optional(v.DisplayName), Status: new(active),
			DocumentFormat: &v.Format, IsDefaultVersion: new(v.Number == d.Default)}
	})
	return &wire.ListDocumentVersionsOutput{DocumentVersions: list}, err
}

func (s *Server) listDocuments(
	ctx context.Context, rx store.Rx, in *wire.ListDocumentsInput,
) (*wire.ListDocumentsOutput, error) {
	var f filters
	for _, filter := range in.Filters {
		f.add(filter.Key, filter.Values...)
	}
	for _, filter := range in.DocumentFilterList {
		f.add(filter.Key, *filter.Value)
	}
	all, err := ssm.Documents.List(ctx, rx, service.Account(ctx))
	if err = cmp.Or(f.check("DocumentType", "Name", "Owner", "PlatformTypes", "TargetType"), err); err != nil {
		return nil, err
	}
	for name, content := range document.BuiltIn() {
		if name != document.DefaultSession {
			all = append(all, builtInDocument(name, content))
		}
	}
	var list []wire.DocumentIdentifier
	for _, d := range all {
		if v, err := selectVersion(&d, defaultVersion, ""); err == nil && f.match(documentFields(&d, v)) {
			list = append(list, wire.DocumentIdentifier{Name: &d.Name, Owner: new(ownerOf(&d)), DocumentType: &d.Type,
				TargetType: service.Optional(d.TargetType), Tags: tags.To[wire.Tag](d.Tags), CreatedDate: &v.Created,
				DocumentVersion: new(number(v.Number)), VersionName: service.Optional(v.Name), PlatformTypes: v.Platforms,
				DisplayName: service.Optional(v.DisplayName), DocumentFormat: &v.Format, SchemaVersion: &v.SchemaVersion})
		}
	}
	list, err = service.PageOf(ctx, list, func(d *wire.DocumentIdentifier) string { return *d.Name })
	return &wire.ListDocumentsOutput{DocumentIdentifiers: list}, err
}

func documentFields(d *ssm.Document, v ssm.DocumentVersion) fields {
	owner := "Self"
	if d.AccountID == "" {
		owner = "Amazon"
	}
	item := fields{"DocumentType": {d.Type}, "Owner": {owner, strings.ToLower(owner), "All"},
		"PlatformTypes": v.Platforms, "TargetType": {d.TargetType}}
	for n := range d.Name { // the filter is a prefix
		item["Name"] = append(item["Name"], d.Name[:n+1])
	}
	for key, value := range d.Tags {
		item.addTag(key, value)
	}
	return item
}
