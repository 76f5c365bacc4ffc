package managed

import (
	"cmp"
	"context"
	"slices"

	"eucad/api/query"
	"eucad/api/service"
	"eucad/api/service/tags"
	"eucad/api/ssm/document"
	"eucad/api/ssm/wire"
	"eucad/store"
	"eucad/store/base/textfile/yamltext"
	"eucad/store/cloud"
	"eucad/store/module/ssm"
)

var documentActions = service.Table[*Server]{
	"CreateDocument":               service.Write((*Server).createDocument),
	"DeleteDocument":               service.Write((*Server).deleteDocument),
	"DescribeDocument":             service.Read((*Server).describeDocument),
	"DescribeDocumentPermission":   service.Read((*Server).describeDocumentPermission),
	"GetDocument":                  service.Read((*Server).getDocument),
	"ListDocumentVersions":         service.Read((*Server).listDocumentVersions),
	"ListDocuments":                service.Read((*Server).listDocuments),
	"UpdateDocument":               service.Write((*Server).updateDocument),
	"UpdateDocumentDefaultVersion": service.Write((*Server).updateDocumentDefaultVersion),
}

func (s *Server) createDocument(
	ctx context.Context, tx store.Tx, in *wire.CreateDocumentInput,
) (*wire.CreateDocumentOutput, error) {
	d := ssm.Document{AccountID: service.Account(ctx), Name: *in.Name, TargetType: query.Val(in.TargetType),
		Type: cmp.Or(query.Val(in.DocumentType), document.Command)}
	added := tags.From(in.Tags)
	err := s.allowDocument(ctx, currentAction(ctx), &d, added.Keys())
	if err == nil {
		d.Tags, err = initialTags(ctx, s.arn(d.AccountID, "document/"+d.Name), added)
	}
	_, exists, findErr := ssm.FindDocument(ctx, tx, d.AccountID, d.Name)
	switch err = cmp.Or(err, findErr); {
	case err != nil:
		return nil, err
	case exists:
		return nil, cloud.Faultf("DocumentAlreadyExists", "Document with same name %s already exists.", d.Name)
	case wire.IsAWSDocument(d.Name):
		return nil, cloud.Faultf("ValidationException", "A document's name cannot begin with aws, amazon or amzn.")
	case d.Type != document.Command && d.Type != document.Session:
		return nil, cloud.Faultf("ValidationException", "Documents of the type %s are not supported by this cloud. "+
			"Use a Command document, and an association to schedule it.", d.Type)
	}
	description, err := addVersion(ctx, tx, d, *in.Content, in.DocumentFormat, in.VersionName, in.DisplayName)
	return &wire.CreateDocumentOutput{DocumentDescription: description}, err
}

func addVersion(
	ctx context.Context, tx store.Tx, d ssm.Document, source string, format, label, displayName *string,
) (*wire.DocumentDescription, error) {
	content, err := document.Parse(source, d.Type)
	if err != nil {
		return nil, err
	}
	v := newInfo(source, cmp.Or(query.Val(format), "JSON"), content)
	if v.Format == "JSON" && !yamltext.IsJSON(source) {
		return nil, cloud.Faultf("InvalidDocumentContent", "The content is not JSON. For YAML, set DocumentFormat to YAML.")
	}
	v.Name, v.DisplayName = query.Val(label), query.Val(displayName)
	if v.Name != "" && slices.ContainsFunc(d.Versions, func(old ssm.DocumentVersion) bool { return old.Name == v.Name }) {
		return nil, cloud.Faultf("DuplicateDocumentVersionName", "The document already has a version named %s.", v.Name)
	}
	if err := d.AddVersion(ctx, tx, v, ssm.DocumentText{Source: source, JSON: content.JSON}); err != nil {
		return nil, err
	}
	return (&version{d, d.Latest(), source, content}).describe(), nil
}

func (s *Server) updateDocument(
	ctx context.Context, tx store.Tx, in *wire.UpdateDocumentInput,
) (*wire.UpdateDocumentOutput, error) {
	d, err := s.openOwn(ctx, tx.Rx, *in.Name)
	if err != nil {
		return nil, err
	}
	old, err := loadVersion(ctx, tx.Rx, d, cmp.Or(query.Val(in.DocumentVersion), latestVersion), "")
	d.TargetType = cmp.Or(query.Val(in.TargetType), d.TargetType)
	switch {
	case err != nil:
		return nil, err
	case old.info.Number != d.Latest().Number:
		return nil, cloud.Faultf("InvalidDocumentVersion", "Only the latest version of a document can be updated.")
	case old.source == *in.Content && old.TargetType == d.TargetType &&
		cmp.Or(query.Val(in.DisplayName), old.info.DisplayName) == old.info.DisplayName:
		return nil, cloud.Faultf("DuplicateDocumentContent", "The latest version already has this content.")
	}
	description, err := addVersion(ctx, tx, d, *in.Content, in.DocumentFormat, in.VersionName, in.DisplayName)
	if err == nil {
		err = followDocument(ctx, tx, &d, latestVersion)
	}
	return &wire.UpdateDocumentOutput{DocumentDescription: description}, err
}

func (s *Server) updateDocumentDefaultVersion(
	ctx context.Context, tx store.Tx, in *wire.UpdateDocumentDefaultVersionInput,
) (*wire.UpdateDocumentDefaultVersionOutput, error) {
	d, err := s.openOwn(ctx, tx.Rx, *in.Name)
	if err != nil {
		return nil, err
	}
	v, err := selectVersion(&d, *in.DocumentVersion, "")
	if err == nil && v.Number != d.Default {
		d.Default = v.Number
		if err = ssm.Documents.Put(ctx, tx, d); err == nil {
			err = followDocument(ctx, tx, &d, defaultVersion)
		}
	}
	return &wire.UpdateDocumentDefaultVersionOutput{Description: &wire.DocumentDefaultVersionDescription{Name: &d.Name,
		DefaultVersion: new(number(v.Number)), DefaultVersionName: service.Optional(v.Name)}}, err
}

// deleteDocument leaves the document's associations, whose next runs fail, as on AWS. Terraform relies on that when it
// replaces a document.
func (s *Server) deleteDocument(
	ctx context.Context, tx store.Tx, in *wire.DeleteDocumentInput,
) (*wire.DeleteDocumentOutput, error) {
	d, err := s.openOwn(ctx, tx.Rx, *in.Name)
	if err != nil {
		return nil, err
	}
	if in.DocumentVersion == nil && in.VersionName == nil {
		return nil, d.DeleteVersions(ctx, tx, d.Versions...)
	}
	v, err := selectVersion(&d, query.Val(in.DocumentVersion), query.Val(in.VersionName))
	if err != nil || v.Number == d.Default {
		return nil, cmp.Or(err, cloud.Faultf("InvalidDocumentOperation", "Default version of the document can't be deleted."))
	}
	return nil, d.DeleteVersions(ctx, tx, v)
}
