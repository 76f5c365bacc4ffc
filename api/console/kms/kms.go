// Package kms has the console's pages for KMS keys, with their aliases, policies, rotation, tags and grants.
//
// A key's policy can allow what the user's own policies do not, so buttons ask both; see key.permission.
package kms

import (
	"cmp"
	"net/url"
	"slices"
	"time"

	"eucad/api/console/owner"
	"eucad/api/console/page"
	"eucad/api/console/ui"
)

// Register adds the pages.
func Register(o page.Router) {
	owned := owner.Of("AWS::KMS::Key")
	const one = "/kms-keys/{id}"
	o.Page("/kms-keys", list)
	o.Form("/kms-keys/create", createForm, create)
	o.Page(one, owned.Mark(withKey(detail)))
	o.Form(one+"/edit", owned.Mark(withKey(editForm)), edit)
	o.Action(one+"/enable", simply("kms:EnableKey", "Enabled the key."))
	o.Form(one+"/disable", owned.Mark(withKey(disableForm)), simply("kms:DisableKey", "Disabled the key."))
	o.Form(one+"/delete", owned.Mark(withKey(deleteForm)), scheduleDeletion)
	o.Action(one+"/restore", simply("kms:CancelKeyDeletion", "Cancelled the deletion. Enable the key to use it again."))
	o.Form(one+"/policy", owned.Mark(withKey(policyForm)), putPolicy)
	o.Form(one+"/rotation", owned.Mark(withKey(rotationForm)), setRotation)
	o.Form(one+"/rotate", withKey(rotateForm), simply("kms:RotateKeyOnDemand", "Rotated the key."))
	o.Form(one+"/aliases/create", withKey(aliasForm), addAlias)
	o.Form(one+"/aliases/delete", withKey(deleteAliasForm), deleteAlias)
	o.Form(one+"/grants/create", withKey(grantForm), createGrant)
	o.Form(one+"/grants/revoke", withKey(revokeForm), revokeGrant)
	tagEditor.Register(o)
}

var parent = ui.Link("KMS keys", "/kms-keys")

type input = map[string]any

// A key is a key's metadata as one request sees it.
type key struct {
	ID                            string `json:"KeyId"`
	Account                       string `json:"AWSAccountId"`
	ARN, Description              string
	KeyManager, KeySpec, KeyUsage string
	KeyState                      string
	CreationDate, DeletionDate    date

	r      *page.Request
	grants func(action string) bool // see permission
}

// A date is in seconds since 1970.
type date float64

func (d date) value() ui.Value {
	if d == 0 {
		return ui.Value{}
	}
	return ui.Time(time.Unix(int64(d), 0))
}

// Link returns a link to the key that an ID, an alias or an ARN names.
func Link(id string) ui.Value { return ui.Link(id, parent.URL+"/"+url.PathEscape(id)) }

func describe(r *page.Request, id string) (*key, error) {
	out := struct{ KeyMetadata key }{key{r: r}}
	err := r.JSON("kms:DescribeKey", input{"KeyId": id}, &out)
	return &out.KeyMetadata, err
}

// withKey returns the Builder of a page about the key in the URL.
func withKey(build func(*key) (*ui.Page, error)) page.Builder {
	return func(r *page.Request) (*ui.Page, error) {
		k, err := describe(r, r.PathValue("id"))
		if err != nil {
			return nil, err
		}
		if k.Account != r.Session.Viewer.Account { // only its ARN names another account's key
			k.ID = k.ARN
		}
		return build(k)
	}
}

func (k *key) managed() bool { return k.KeyManager == "AWS" }

func (k *key) state() ui.Value {
	if k.KeyState == "PendingDeletion" {
		return ui.Badge("Pending deletion", ui.Bad)
	}
	return ui.State(k.KeyState)
}

// permission returns action for a button or a form, or "" if the key's policy may allow it by itself.
func (k *key) permission(action string) string {
	if k.r.May(action) {
		return action
	}
	if k.grants == nil {
		document, _ := k.policy() // one that the user cannot read may allow anything
		k.grants = k.r.Grants(document, cmp.Or(k.ARN, k.ID))
	}
	if k.grants(action) {
		return ""
	}
	return action
}

// button leads to a page below the key's.
func (k *key) button(label, below, action string, query ...string) ui.Action {
	a := k.r.Action(label, page.URL(Link(k.ID).URL+below, query...), k.permission(action))
	if k.managed() {
		a.Disabled = "An AWS managed key cannot be changed."
	}
	return a
}

// form returns a page below the key's, whose form calls f.Permission.
func (k *key) form(title, intro string, f ui.Form) *ui.Page {
	f.Permission = k.permission(f.Permission)
	return &ui.Page{Title: title, Parent: Link(k.ID), Intro: intro, Form: &f}
}

// change calls an action on the key in the URL, and returns to its page.
func change(r *page.Request, action string, in input, done string) (page.Outcome, error) {
	in["KeyId"] = r.PathValue("id")
	return page.Done(Link(r.PathValue("id")).URL, "%s", done), r.JSON(action, in, nil)
}

// simply returns the Submitter of an action that takes only the key.
func simply(action, done string) page.Submitter {
	return func(r *page.Request) (page.Outcome, error) { return change(r, action, input{}, done) }
}

// collect returns the items on all pages of a list. Quotas bound their number.
func collect[T any](r *page.Request, action string, in input) (all []T, err error) {
	for {
		var out struct {
			Keys, Aliases, Grants, Rotations, Tags []T // an action has one of them
			NextMarker                             string
		}
		err = r.JSON(action, in, &out)
		all = append(all, slices.Concat(out.Keys, out.Aliases, out.Grants, out.Rotations, out.Tags)...)
		if in["Marker"] = out.NextMarker; err != nil || out.NextMarker == "" {
			return all, err
		}
	}
}
