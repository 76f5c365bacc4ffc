package bucket

import (
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"eucad/api/console/iam/entity"
	"eucad/api/console/page"
	"eucad/api/console/ui"
	"eucad/store/cloud"
)

// S3's codes for what is not set.
const (
	noBucket            = "NoSuchBucket"
	noPolicy            = "NoSuchBucketPolicy"
	noPublicAccessBlock = "NoSuchPublicAccessBlockConfiguration"
)

// Each setting has a form of its own, because each is one call with a permission of its own.

func (b *bucket) settingsLink() ui.Value { return ui.Link("Settings of "+b.name, b.url+"/settings") }

// configure replaces a subresource of the bucket, or deletes it if body is empty.
func (b *bucket) configure(subresource, body string) error {
	call := page.S3Request{Method: http.MethodDelete, Bucket: b.name, Query: url.Values{subresource: {""}}}
	if body != "" {
		sum := sha256.Sum256([]byte(body))
		call.Method, call.Body, call.Size = http.MethodPut, strings.NewReader(body), int64(len(body))
		call.Header = http.Header{"X-Amz-Checksum-Sha256": {base64.StdEncoding.EncodeToString(sum[:])}}
	}
	return b.r.S3(call, nil)
}

// policy returns "" if the bucket has none.
func (b *bucket) policy() (string, error) {
	var text strings.Builder
	_, err := b.r.S3To(page.S3Request{Method: http.MethodGet, Bucket: b.name, Query: url.Values{"policy": {""}}},
		func(int, http.Header) io.Writer { return &text })
	if cloud.FaultCode(err) == noPolicy {
		err = nil
	}
	return text.String(), err
}

var blocks = []ui.Option{{Value: "BlockPublicAcls", Label: "Refuse new public ACLs"},
	{Value: "IgnorePublicAcls", Label: "Ignore existing public ACLs"},
	{Value: "BlockPublicPolicy", Label: "Refuse a new public policy"},
	{Value: "RestrictPublicBuckets", Label: "Let only this account use an existing public policy"}}

// blocked returns those of blocks that are on.
func (b *bucket) blocked() (on []ui.Option, _ error) {
	var out struct{ BlockPublicAcls, IgnorePublicAcls, BlockPublicPolicy, RestrictPublicBuckets bool }
	err := b.get("publicAccessBlock", url.Values{}, &out)
	if cloud.FaultCode(err) == noPublicAccessBlock {
		err = nil
	}
	for i, set := range []bool{out.BlockPublicAcls, out.IgnorePublicAcls, out.BlockPublicPolicy,
		out.RestrictPublicBuckets} {
		if set {
			on = append(on, blocks[i])
		}
	}
	return on, err
}

func settings(r *page.Request) (*ui.Page, error) {
	b := of(r)
	state, err := b.versioning()
	if cloud.FaultCode(err) == noBucket {
		return nil, err
	}
	versioning := entity.Section("Versioning", ui.Paragraph(state), err,
		b.action("Edit versioning", b.url+"/versioning", "s3:PutBucketVersioning"))
	on, err := b.blocked()
	var d ui.Details
	for _, o := range blocks {
		d.Add(o.Label, ui.YesNo(slices.Contains(on, o)))
	}
	block := entity.Section("Block public access", d, err,
		b.action("Edit public access", b.url+"/public-access", "s3:PutBucketPublicAccessBlock"))
	text, err := b.policy()
	var document ui.Component = ui.Code{Label: "Policy", Text: entity.Indent(text)}
	if text == "" {
		document = ui.Empty{Text: "None. Add one to give other accounts or everybody access."}
	}
	policy := entity.Section("Bucket policy", document, err,
		b.action("Edit policy", b.url+"/policy", "s3:PutBucketPolicy"))
	return &ui.Page{Title: b.settingsLink().Text, Parent: ui.Link(b.name, b.url), Status: b.visibility(),
		Body: []ui.Component{versioning, block, policy}}, nil
}

func (b *bucket) settingsForm(title, action string, f ui.Field) *ui.Page {
	return &ui.Page{Title: title, Parent: b.settingsLink(),
		Form: &ui.Form{Submit: "Save", Permission: b.permission(action), Fields: []ui.Field{f}}}
}

func versioningForm(r *page.Request) (*ui.Page, error) {
	b := of(r)
	state, err := b.versioning()
	f := ui.Field{Name: "Status", Label: "Versioning", Type: ui.Radios, Value: state,
		Options: ui.Options("Enabled", "Suspended"),
		Help: "With versioning, overwritten and deleted objects stay as old versions, and use space. " +
			"Once it has been enabled, it can only be suspended."}
	if state == "Off" {
		f.Options = ui.Options("Off", "Enabled")
	}
	return b.settingsForm("Edit versioning", "s3:PutBucketVersioning", f), err
}

func setVersioning(r *page.Request) (page.Outcome, error) {
	b, status := of(r), r.Value("Status")
	done := page.Done(b.settingsLink().URL, "Versioning is %s.", strings.ToLower(status))
	if status == "Enabled" || status == "Suspended" {
		return done, b.configure("versioning",
			"<VersioningConfiguration><Status>"+status+"</Status></VersioningConfiguration>")
	}
	state, err := b.versioning()
	if err == nil && state != status {
		err = page.Invalid("Status", "Choose Enabled or Suspended.")
	}
	return done, err
}

func publicAccessForm(r *page.Request) (*ui.Page, error) {
	b := of(r)
	on, err := b.blocked()
	f := ui.Field{Name: "Block", Label: "Block public access", Type: ui.Checkboxes, Options: blocks,
		Help: "Clearing a box makes nothing public by itself. It lets a policy or an ACL do so."}
	for _, o := range on {
		f.Values = append(f.Values, o.Value)
	}
	return b.settingsForm("Edit public access", "s3:PutBucketPublicAccessBlock", f), err
}

func setPublicAccess(r *page.Request) (page.Outcome, error) {
	b, members := of(r), ""
	for _, o := range blocks {
		members += fmt.Sprintf("<%s>%t</%[1]s>", o.Value, slices.Contains(r.Values("Block"), o.Value))
	}
	return page.Done(b.settingsLink().URL, "Saved the public access block."),
		b.configure("publicAccessBlock", "<PublicAccessBlockConfiguration>"+members+"</PublicAccessBlockConfiguration>")
}

func policyForm(r *page.Request) (*ui.Page, error) {
	b := of(r)
	text, err := b.policy()
	f := entity.DocumentField(text)
	f.Required, f.Help = false, "Leave this empty to delete the policy. A public policy is refused while the bucket "+
		"blocks public access."
	return b.settingsForm("Edit bucket policy", "s3:PutBucketPolicy", f), err
}

func setPolicy(r *page.Request) (page.Outcome, error) {
	b, text, done := of(r), r.Value("PolicyDocument"), "Saved the policy."
	if text == "" {
		done = "Deleted the policy."
	}
	return page.Done(b.settingsLink().URL, "%s", done), page.InField("PolicyDocument", b.configure("policy", text))
}
