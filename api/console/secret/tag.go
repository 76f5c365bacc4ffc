package secret

import (
	"eucad/api/console/page"
	"eucad/api/console/ui"
)

func tags(r *page.Request, s *secret) ui.Section {
	t := ui.Table{Label: "Tags", Columns: []string{"Key", "Value", ""}, Empty: ui.Empty{Text: "No tags."}}
	for _, tag := range s.Tags {
		remove := button(r, "Delete tag", "/secrets/untag", "secretsmanager:UntagResource", "key", tag.Key)
		t.Add("", ui.Text(tag.Key), ui.Text(tag.Value), ui.Buttons(remove.As(ui.Danger)))
	}
	return ui.Section{Title: "Tags", Body: []ui.Component{t},
		Actions: []ui.Action{button(r, "Add tag", "/secrets/tag", "secretsmanager:TagResource")}}
}

func tagForm(r *page.Request) (*ui.Page, error) {
	return &ui.Page{Title: "Add tag", Parent: link(r.Value("name")), Intro: "It replaces a tag that has the same key.",
		Form: &ui.Form{Submit: "Save", Permission: "secretsmanager:TagResource", Fields: []ui.Field{
			{Name: "Key", Label: "Key", Required: true}, {Name: "Value", Label: "Value"}}}}, nil
}

func addTag(r *page.Request) (page.Outcome, error) {
	tag := input{"Key": r.Value("Key"), "Value": r.Value("Value")}
	return change(r, "secretsmanager:TagResource", input{"Tags": []input{tag}}, "Saved the tag.")
}

func untagForm(r *page.Request) (*ui.Page, error) {
	return &ui.Page{Title: "Delete the tag " + r.FormValue("key") + "?", Parent: link(r.Value("name")),
		Intro: "Policies and programs that select secrets by this tag will not find this one.",
		Form:  &ui.Form{Submit: "Delete", Danger: true, Permission: "secretsmanager:UntagResource"}}, nil
}

func removeTag(r *page.Request) (page.Outcome, error) {
	return change(r, "secretsmanager:UntagResource", input{"TagKeys": []string{r.FormValue("key")}}, "Deleted the tag.")
}
