package ec2

import (
	"context"
	"slices"

	"eucad/api/cloudformation/resource"
)

// maxEntriesPerCall is EC2's limit on the entries that one call adds to a prefix list, removes from it, or lists.
const maxEntriesPerCall = 100

func prefixList() *resource.Type {
	const entries = "Entries.Cidr Entries.Description"
	return &resource.Type{
		Create: operation{Coded: "AddressFamily MaxEntries PrefixListName " + entries, Do: createPrefixList},
		Setters: []operation{
			{Action: "ec2:ModifyManagedPrefixList", ID: "PrefixListId", Properties: "PrefixListName"},
			{Coded: "MaxEntries " + entries, Do: setPrefixEntries},
		},
		Replace: "AddressFamily",
		Read:    operation{Action: "ec2:DescribeManagedPrefixLists", ID: "PrefixListIds"}, Item: "PrefixLists.0",
		Delete: operation{Action: "ec2:DeleteManagedPrefixList", ID: "PrefixListId"},
		Tags:   tagging("prefix-list"), Check: require("MaxEntries"),
		Attributes: names{"PrefixListId": "ID", "Arn": "PrefixListArn", "OwnerId": "OwnerId", "Version": "Version"},
		Actual: func(ctx context.Context, s *resource.Step, item values) error {
			actual, err := prefixEntries(ctx, s)
			for _, declared := range s.New.Maps("Entries") {
				if entry := find(actual, "Cidr", canonical(declared.String("Cidr"))); entry != nil {
					entry["Cidr"] = declared["Cidr"]
				}
			}
			item["Entries"] = column(actual, "")
			return err
		},
	}
}

func createPrefixList(ctx context.Context, s *resource.Step) error {
	in, entries := tagged(s, "prefix-list", pick(s.New, "AddressFamily MaxEntries PrefixListName")), s.New.List("Entries")
	in["Entries"] = entries[:min(len(entries), maxEntriesPerCall)]
	out, err := s.Write(ctx, "ec2:CreateManagedPrefixList", in)
	if s.ID = out.String("PrefixList.PrefixListId"); err != nil || len(entries) <= maxEntriesPerCall {
		return err
	}
	return setPrefixEntries(ctx, s)
}

func prefixEntries(ctx context.Context, s *resource.Step) (all []values, _ error) {
	for in := (values{"PrefixListId": s.ID, "MaxResults": maxEntriesPerCall}); ; {
		out, err := s.Read(ctx, "ec2:GetManagedPrefixListEntries", in)
		if all = append(all, out.Maps("Entries")...); !out.Has("NextToken") {
			return all, err
		}
		in["NextToken"] = out["NextToken"]
	}
}

// setPrefixEntries grows the list before it adds entries, and shrinks it after it has removed some.
func setPrefixEntries(ctx context.Context, s *resource.Step) error {
	out, err := s.Read(ctx, "ec2:DescribeManagedPrefixLists", values{"PrefixListIds": s.ID})
	if err != nil {
		return err
	}
	actual, err := prefixEntries(ctx, s)
	list := out.Map("PrefixLists.0")
	modify := func(in values) {
		if in["PrefixListId"], in["CurrentVersion"] = s.ID, list["Version"]; err == nil {
			out, err = s.Write(ctx, "ec2:ModifyManagedPrefixList", in)
			list = out.Map("PrefixList")
		}
	}
	cidrs := func(p values) (all []any) {
		for _, entry := range p.Maps("Entries") {
			all = append(all, canonical(entry.String("Cidr")))
		}
		return all
	}
	remove, _ := changes(cidrs(s.Old), cidrs(s.New), column(actual, "Cidr"))
	add := slices.DeleteFunc(s.New.Maps("Entries"), func(entry values) bool {
		have := find(actual, "Cidr", canonical(entry.String("Cidr")))
		return have != nil && have.String("Description") == entry.String("Description")
	})
	size := s.New.Int("MaxEntries", 0)
	if size > list.Int("MaxEntries", 0) {
		modify(values{"MaxEntries": size})
	}
	for len(remove)+len(add) > 0 { // each call changes both, so that few entries are ever missing
		r, a := min(len(remove), maxEntriesPerCall), min(len(add), maxEntriesPerCall)
		modify(values{"RemoveEntries": objects(remove[:r], "Cidr"), "AddEntries": add[:a]})
		remove, add = remove[r:], add[a:]
	}
	if size < list.Int("MaxEntries", 0) {
		modify(values{"MaxEntries": size})
	}
	return err
}
