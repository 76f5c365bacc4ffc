// Package keypair has the console's pages for EC2 key pairs.
package keypair

import (
	"eucad/api/console/cache"
	"eucad/api/console/lookup"
	"eucad/api/console/owner"
	"eucad/api/console/page"
	"eucad/api/console/tag"
	"eucad/api/console/ui"
	"eucad/api/ec2/wire"
	"eucad/api/query"
	"eucad/store/cloud"
)

const duplicate = "InvalidKeyPair.Duplicate"

// Register adds the pages.
func Register(o page.Router) {
	o.Page("/key-pairs", list)
	o.Page("/key-pairs/{id}", owner.EC2.Mark(detail))
	o.Form("/key-pairs/create", createForm, create)
	o.Form("/key-pairs/import", importForm, importKey)
	o.Form("/key-pairs/delete", owner.EC2.Mark(deleteForm), remove)
}

var parent = ui.Link("Key pairs", "/key-pairs")

func describe(r *page.Request, ids ...string) ([]wire.KeyPairInfo, error) {
	out, err := r.Call[wire.DescribeKeyPairsOutput](
		&wire.DescribeKeyPairsInput{KeyPairIds: ids, IncludePublicKey: new(true)})
	return out.KeyPairs, err
}

func list(r *page.Request) (*ui.Page, error) {
	create := r.Action("Create key pair", "/key-pairs/create", "ec2:CreateKeyPair")
	t := ui.Table{Label: "Key pairs", Columns: []string{"Name", "Type", "Fingerprint", "Created"},
		Bulk: []ui.Action{r.Action("Delete", "/key-pairs/delete", "ec2:DeleteKeyPair").As(ui.Danger)},
		Empty: ui.Empty{Text: "No key pairs yet. Create or import one to log in to new instances over SSH.",
			Actions: []ui.Action{create}}}
	read := func(rows *page.Rows) error {
		out, err := r.Call[wire.DescribeKeyPairsOutput](
			&wire.DescribeKeyPairsInput{Filters: lookup.Only("key-pair-id", rows.IDs)})
		for _, k := range out.KeyPairs {
			id := query.Val(k.KeyPairId)
			rows.Add(id, ui.Named(id, query.Val(k.KeyName)), ui.Text(query.Val(k.KeyType)),
				ui.Mono(query.Val(k.KeyFingerprint)), ui.Time(query.Val(k.CreateTime)))
		}
		return err
	}
	t, _, err := r.Paged(t, page.Listing{Read: read, Filters: []string{"Type"},
		Watch: cache.Watch{Rows: "key_pair"}})
	return &ui.Page{Title: "Key pairs", Live: true, Body: []ui.Component{t},
		Actions: []ui.Action{r.Action("Import", "/key-pairs/import", "ec2:ImportKeyPair"), create.As(ui.Primary)}}, err
}

func detail(r *page.Request) (*ui.Page, error) {
	id := r.PathValue("id")
	keys, err := describe(r, id)
	if err != nil {
		return nil, err
	}
	k := keys[0] // a missing one is an error
	var d ui.Details
	d.Add("ID", ui.Mono(id))
	d.Add("Type", ui.Text(query.Val(k.KeyType)))
	d.Add("Fingerprint", ui.Mono(query.Val(k.KeyFingerprint)))
	d.Add("Created", ui.Time(query.Val(k.CreateTime)))
	return &ui.Page{Title: query.Val(k.KeyName), Parent: parent,
		Actions: []ui.Action{r.Action("Delete", page.URL("/key-pairs/delete", "id", id),
			"ec2:DeleteKeyPair").As(ui.Danger)},
		Body: []ui.Component{
			ui.Box("Details", d, ui.Code{Label: "Public key", Text: query.Val(k.PublicKey)}),
			tag.Section(r, id, k.Tags),
		}}, nil
}

var nameField = ui.Field{Name: "KeyName", Label: "Name", Required: true, Causes: []string{duplicate}}

func createForm(*page.Request) (*ui.Page, error) {
	return &ui.Page{Title: "Create key pair", Parent: parent,
		Form: &ui.Form{Submit: "Create", Permission: "ec2:CreateKeyPair", Fields: []ui.Field{
			nameField,
			{Name: "KeyType", Label: "Type", Type: ui.Radios, Value: "ed25519", Options: ui.Options("ed25519", "rsa")},
			{Name: "KeyFormat", Label: "File format", Type: ui.Radios, Value: "pem",
				Options: []ui.Option{{Value: "pem", Label: ".pem, for OpenSSH"}, {Value: "ppk", Label: ".ppk, for PuTTY"}}},
		}}}, nil
}

func create(r *page.Request) (page.Outcome, error) {
	name, format := r.Value("KeyName"), r.Value("KeyFormat")
	out, err := r.Call[wire.CreateKeyPairOutput](r.Bind(&wire.CreateKeyPairInput{}, "KeyName", "KeyType", "KeyFormat"))
	if cloud.FaultCode(err) == duplicate { // as after a reload of the page with the private key
		return page.Outcome{}, page.Invalid("KeyName", "The key pair %s already exists. Its private key cannot be shown "+
			"again. If you have not saved it, delete the key pair and create another.", name)
	}
	if err != nil {
		return page.Outcome{}, err
	}
	return page.Outcome{Page: &ui.Page{Title: "Created the key pair " + name, Parent: parent, Body: []ui.Component{
		ui.Notice{Tone: ui.Warning, Text: "Download the private key now. It is not stored and cannot be shown again."},
		ui.Code{Label: "Private key", Text: query.Val(out.KeyMaterial), Filename: name + "." + format},
	}}}, nil
}

func importForm(*page.Request) (*ui.Page, error) {
	return &ui.Page{Title: "Import key pair", Parent: parent,
		Form: &ui.Form{Submit: "Import", Permission: "ec2:ImportKeyPair", Fields: []ui.Field{
			nameField,
			{Name: "PublicKeyMaterial", Label: "Public key", Type: ui.TextArea, Required: true,
				Help: "Paste the content of a file such as ~/.ssh/id_ed25519.pub.", Causes: []string{"InvalidKey.Format"}},
		}}}, nil
}

func importKey(r *page.Request) (page.Outcome, error) {
	err := r.Exec(&wire.ImportKeyPairInput{KeyName: r.Optional("KeyName"),
		PublicKeyMaterial: []byte(r.Text("PublicKeyMaterial"))})
	return page.Done(parent.URL, "Imported the key pair %s.", r.Value("KeyName")), err
}

func deleteForm(r *page.Request) (*ui.Page, error) {
	ids, err := r.IDs()
	if err != nil {
		return nil, err
	}
	keys, err := describe(r, ids...)
	if err != nil {
		return nil, err
	}
	c := ui.Confirmation{Verb: "Delete", What: "key pairs", Parent: parent, Permission: "ec2:DeleteKeyPair",
		Effect: "Nothing else is deleted. Instances that were launched with a key still accept it."}
	for _, k := range keys {
		c.Items = append(c.Items, ui.Named(query.Val(k.KeyPairId), query.Val(k.KeyName)))
	}
	return c.Page(), nil
}

func remove(r *page.Request) (page.Outcome, error) {
	return r.Each(parent.URL, "Deleted", func(id string) error {
		return r.Exec(&wire.DeleteKeyPairInput{KeyPairId: &id})
	})
}
