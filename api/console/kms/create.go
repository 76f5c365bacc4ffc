package kms

import (
	"cmp"

	"eucad/api/console/page"
	"eucad/api/console/ui"
	"eucad/store/kms"
)

var usages = map[string]string{kms.ForEncryption: "Encrypt and decrypt", kms.ForSigning: "Sign and verify",
	kms.ForMAC: "Generate and verify MACs", kms.ForAgreement: "Agree on shared secrets"}

var specs = []string{kms.Symmetric, "RSA_2048", "RSA_3072", "RSA_4096", "ECC_NIST_P256", "ECC_NIST_P384",
	"ECC_NIST_P521", "ECC_NIST_EDWARDS25519", "HMAC_256", "HMAC_224", "HMAC_384", "HMAC_512"}

var descriptionField = ui.Field{Name: "Description", Label: "Description"}

func createForm(r *page.Request) (*ui.Page, error) {
	usage := ui.Field{Name: "KeyUsage", Label: "Usage", Type: ui.Select, Required: true,
		Value: cmp.Or(r.Value("KeyUsage"), kms.ForEncryption)}
	for _, u := range []string{kms.ForEncryption, kms.ForSigning, kms.ForMAC, kms.ForAgreement} {
		usage.Options = append(usage.Options, ui.Option{Value: u, Label: usages[u]})
	}
	spec := ui.Field{Name: "KeySpec", Label: "Type", Type: ui.Select, Required: true,
		Help: "Volumes, objects, parameters and secrets need " + kms.Symmetric + "."}
	for _, s := range specs {
		if (kms.Kind{Spec: s, Usage: usage.Value}).Algorithms(usage.Value) != nil {
			spec.Options, spec.Value = append(spec.Options, ui.Options(s)...), cmp.Or(spec.Value, s)
		}
	}
	return &ui.Page{Title: "Create key", Parent: parent,
		Intro: "The key's policy leaves access to the account's IAM policies. You can edit it afterwards.",
		Form: &ui.Form{Submit: "Create", Permission: "kms:CreateKey", Dynamic: true,
			Fields: []ui.Field{aliasField, descriptionField, usage, spec}}}, nil
}

func create(r *page.Request) (page.Outcome, error) {
	var out struct{ KeyMetadata key }
	in := input{"Description": r.Value("Description"), "KeyUsage": r.Value("KeyUsage"), "KeySpec": r.Value("KeySpec")}
	if err := r.JSON("kms:CreateKey", in, &out); err != nil {
		return page.Outcome{}, err
	}
	id := out.KeyMetadata.ID
	if r.Value(aliasField.Name) != "" {
		if err := pointAlias(r, "kms:CreateAlias", id); err != nil {
			return page.Partly(Link(id).URL, "Created the key, but not its alias.", err), nil
		}
	}
	return page.Done(Link(id).URL, "Created the key."), nil
}
