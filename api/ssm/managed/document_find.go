package managed

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"strconv"
	"strings"
	"time"

	"eucad/api/authz"
	"eucad/api/query"
	"eucad/api/service"
	"eucad/api/ssm/document"
	"eucad/api/ssm/wire"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ssm"
)

const (
	defaultVersion = "$DEFAULT"
	latestVersion  = "$LATEST"
)

// A version is a document with one of its contents.
type version struct {
	ssm.Document
	info    ssm.DocumentVersion
	source  string
	content *document.Content
}

func number(n int64) string { return strconv.FormatInt(n, 10) }

func newInfo(source, format string, c *document.Content) ssm.DocumentVersion {
	return ssm.DocumentVersion{Format: format, Hash: fmt.Sprintf("%x", sha256.Sum256([]byte(source))),
		SchemaVersion: c.SchemaVersion, Platforms: c.Platforms()}
}

func builtInDocument(name string, c *document.Content) ssm.Document {
	v := newInfo(c.JSON, "JSON", c)
	v.Number, v.Created = 1, time.Unix(0, 0)
	return ssm.Document{Name: name, Type: c.Type(), Versions: []ssm.DocumentVersion{v}, Default: 1}
}

// findDocument returns an account's document or a built-in one, by its name or ARN. A missing one has no Versions.
// That includes the default session's, until the account creates it, because tools look before they do.
func (s *Server) findDocument(ctx context.Context, rx store.Rx, account, name string) (ssm.Document, error) {
	name = strings.TrimPrefix(strings.TrimPrefix(name, s.arn(account, "document/")), s.arn("", "document/"))
	if c := document.BuiltIn()[name]; c != nil && name != document.DefaultSession {
		return builtInDocument(name, c), nil
	}
	d, _, err := ssm.FindDocument(ctx, rx, account, name)
	d.AccountID, d.Name = account, name
	return d, err
}

func (s *Server) allowDocument(ctx context.Context, action string, d *ssm.Document, keys authz.Keys) error {
	keys.AddIfSet("ssm:DocumentType", d.Type)
	return allow(ctx, action, s.arn(d.AccountID, "document/"+d.Name), d.Tags, keys...)
}

func checkExists(d *ssm.Document) error {
	if d.Versions != nil {
		return nil
	}
	hint := ""
	if instead := wire.DocumentAlternative(d.Name); instead != "" {
		hint = " " + instead
	}
	return cloud.Faultf("InvalidDocument", "Document with name %s does not exist.%s", cloud.Clip(d.Name), hint)
}

// openDocument returns a document on which the caller may perform the current action.
func (s *Server) openDocument(ctx context.Context, rx store.Rx, name string) (ssm.Document, error) {
	d, err := s.findDocument(ctx, rx, service.Account(ctx), name)
	return d, cmp.Or(err, s.allowDocument(ctx, currentAction(ctx), &d, nil), checkExists(&d))
}

// openOwn is openDocument for a change.
func (s *Server) openOwn(ctx context.Context, rx store.Rx, name string) (ssm.Document, error) {
	d, err := s.openDocument(ctx, rx, name)
	if err == nil && d.AccountID == "" {
		err = cloud.Faultf("InvalidDocumentOperation", "A built-in document cannot be changed.")
	}
	return d, err
}

func (s *Server) openVersion(ctx context.Context, rx store.Rx, name string, selector, label *string) (*version, error) {
	d, err := s.openDocument(ctx, rx, name)
	if err != nil {
		return nil, err
	}
	return loadVersion(ctx, rx, d, query.Val(selector), query.Val(label))
}

// selectVersion returns the version that has a selector and a label. Without either, that is the default.
func selectVersion(d *ssm.Document, selector, label string) (v ssm.DocumentVersion, _ error) {
	if err := checkExists(d); err != nil {
		return v, err
	}
	if selector == latestVersion {
		selector = number(d.Latest().Number)
	} else if selector == defaultVersion || selector+label == "" {
		selector = number(d.Default)
	}
	for _, v := range d.Versions {
		if (selector == "" || selector == number(v.Number)) && (label == "" || label == v.Name) {
			return v, nil
		}
	}
	return v, cloud.Faultf("InvalidDocumentVersion", "The document %s has no such version.", d.Name)
}

func loadVersion(ctx context.Context, rx store.Rx, d ssm.Document, selector, label string) (*version, error) {
	info, err := selectVersion(&d, selector, label)
	if err != nil {
		return nil, err
	}
	if d.AccountID == "" {
		c := document.BuiltIn()[d.Name]
		return &version{d, info, c.JSON, c}, nil
	}
	text, err := d.Text(ctx, rx, info.Number)
	if err != nil {
		return nil, err
	}
	c, err := document.Load(text.JSON)
	return &version{d, info, text.Source, c}, err
}
