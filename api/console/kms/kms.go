// Package kms has the console's pages for KMS keys, with their aliases, policies, rotation, tags and grants.
//
// A key's policy can allow what the user's own policies do not, so buttons ask both; see key.permission.
package kms

import (
	"cmp"
	"net/url"

	"eucad/api/console/owner"
	"eucad/api/console/page"
	"eucad/api/console/ui"
	"eucad/api/kms/wire"
	"eucad/api/query"
)

// Register adds the pages.
func Register(o page.Router) {
	owned := owner.Of("AWS::KMS::Key")
	const one = "/kms-keys/{id}"
	o.Page("/kms-keys", list)
	o.Form("/kms-keys/create", createForm, create)
	o.Page(one, owned.Mark(withKey(detail)))
	o.Form(one+"/edit", owned.Mark(withKey(editForm)), edit)
	o.Action(one+"/enable", enable)
	o.Form(one+"/disable", owned.Mark(withKey(disableForm)), disable)
	o.Form(one+"/delete", owned.Mark(withKey(deleteForm)), scheduleDeletion)
	o.Action(one+"/restore", cancelDeletion)
	o.Form(one+"/policy", owned.Mark(withKey(policyForm)), putPolicy)
	o.Form(one+"/rotation", owned.Mark(withKey(rotationForm)), setRotation)
	o.Form(one+"/rotate", withKey(rotateForm), rotate)
	o.Form(one+"/aliases/create", withKey(aliasForm), addAlias)
	o.Form(one+"/aliases/delete", withKey(deleteAliasForm), deleteAlias)
	o.Form(one+"/grants/create", withKey(grantForm), createGrant)
	o.Form(one+"/grants/revoke", withKey(revokeForm), revokeGrant)
	tagEditor.Register(o)
}

var parent = ui.Link("KMS keys", "/kms-keys")

// A key is a key's metadata as one request sees it.
type key struct {
	wire.KeyMetadata
	ID string // the ARN of another account's key

	r      *page.Request
	grants func(action string) bool // see permission
}

// Link returns a link to the key that an ID, an alias or an ARN names.
func Link(id string) ui.Value { return ui.Link(id, parent.URL+"/"+url.PathEscape(id)) }

func describe(r *page.Request, id string) (*key, error) {
	out, err := r.Call[wire.DescribeKeyOutput](&wire.DescribeKeyInput{KeyId: &id})
	m := query.Val(out.KeyMetadata)
	return &key{KeyMetadata: m, ID: query.Val(m.KeyId), r: r}, err
}

// withKey returns the Builder of a page about the key in the URL.
func withKey(build func(*key) (*ui.Page, error)) page.Builder {
	return func(r *page.Request) (*ui.Page, error) {
		k, err := describe(r, r.PathValue("id"))
		if err != nil {
			return nil, err
		}
		if *k.AWSAccountId != r.Session.Viewer.Account { // only its ARN names another account's key
			k.ID = *k.Arn
		}
		return build(k)
	}
}

func (k *key) managed() bool { return query.Val(k.KeyManager) == "AWS" }

func (k *key) state() ui.Value {
	if query.Val(k.KeyState) == "PendingDeletion" {
		return ui.Badge("Pending deletion", ui.Bad)
	}
	return ui.State(query.Val(k.KeyState))
}

func (k *key) spec() ui.Value {
	return ui.Value{Text: query.Val(k.KeySpec), Note: findUsage(query.Val(k.KeyUsage)).label}
}

// confirm returns a page below the key's that asks before c.Permission is called.
func (k *key) confirm(c ui.Confirmation) *ui.Page {
	c.Parent, c.Permission = Link(k.ID), k.permission(c.Permission)
	return c.Page()
}

// keyID returns that of the key in the URL.
func keyID(r *page.Request) *string { return new(r.PathValue("id")) }

// permission returns action for a button or a form, or "" if the key's policy may allow it by itself.
func (k *key) permission(action string) string {
	if k.r.May(action) {
		return action
	}
	if k.grants == nil {
		document, _ := k.policy() // one that the user cannot read may allow anything
		k.grants = k.r.Grants(document, cmp.Or(query.Val(k.Arn), k.ID))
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

// change calls an action, and returns to the page of the key in the URL.
func change(r *page.Request, in any, done string) (page.Outcome, error) {
	return page.Done(Link(r.PathValue("id")).URL, "%s", done), r.Exec(in)
}
