package kms

import (
	"eucad/api/console/iam/entity"
	"eucad/api/console/page"
	"eucad/api/console/ui"
	"eucad/api/kms/wire"
	"eucad/api/query"
)

func (k *key) policy() (string, error) {
	out, err := k.r.Call[wire.GetKeyPolicyOutput](&wire.GetKeyPolicyInput{KeyId: &k.ID})
	return query.Val(out.Policy), err
}

func policySection(k *key) ui.Section {
	document, err := k.policy()
	if err != nil {
		return ui.Box("Key policy", ui.Failed(err))
	}
	return ui.Section{Title: "Key policy", Actions: []ui.Action{k.button("Edit policy", "/policy", "kms:PutKeyPolicy")},
		Body: []ui.Component{ui.Code{Label: "Policy", Text: entity.Indent(document)}}}
}

func policyForm(k *key) (*ui.Page, error) {
	document, err := k.policy()
	return k.form("Edit key policy", "IAM policies apply to the key only if this policy allows the account. "+
		"A policy that would keep you from changing it again is refused.",
		ui.Form{Submit: "Save", Permission: "kms:PutKeyPolicy", Fields: []ui.Field{entity.DocumentField(document)}}), err
}

func putPolicy(r *page.Request) (page.Outcome, error) {
	return change(r, &wire.PutKeyPolicyInput{KeyId: keyID(r), Policy: new(r.Text("PolicyDocument"))}, "Saved the policy.")
}
