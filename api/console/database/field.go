package database

import (
	"cmp"
	"slices"

	"eucad/api/console/lookup"
	"eucad/api/console/page"
	"eucad/api/console/ui"
	"eucad/api/rds/wire"
)

const (
	classLabel      = "Class"
	storageLabel    = "Storage in GiB"
	multiAZLabel    = "Multi-AZ"
	retentionLabel  = "Days of backups"
	protectionLabel = "Deletion protection"

	nameInput     = "Identifier"
	classInput    = "DBInstanceClass"
	multiAZInput  = "MultiAZ"
	passwordInput = "NewPassword"

	defaultClass     = "db.t3.micro"
	defaultRetention = 7
)

func nameField(label, value string) ui.Field {
	return ui.Field{Name: nameInput, Label: label, Value: value, Required: true,
		Causes: []string{"AlreadyExists", "identifier"}, Help: "Letters, digits and hyphens, starting with a letter."}
}

func checkbox(name, label string, on bool, help string) ui.Field {
	f := ui.Field{Name: name, Label: label, Type: ui.Checkbox, Help: help}
	if on {
		f.Value = "true"
	}
	return f
}

func classField(r *page.Request, engine, version, value string) ui.Field {
	f := lookup.Choice(r, ui.Field{Name: classInput, Label: classLabel, Required: true, Causes: []string{"vCPUs"}},
		func(r *page.Request) (options []ui.Option, _ error) {
			all, err := r.All(&wire.DescribeOrderableDBInstanceOptionsInput{Engine: &engine, EngineVersion: &version,
				MaxRecords: new(int64(1000))}, func(out *wire.DescribeOrderableDBInstanceOptionsOutput) (classes []string) {
				for n := range out.OrderableDBInstanceOptions {
					classes = append(classes, *out.OrderableDBInstanceOptions[n].DBInstanceClass)
				}
				return classes
			})
			// The API lists a class for each type of storage. A serverless one needs a range that no form asks for.
			all = slices.DeleteFunc(slices.Compact(all), func(class string) bool { return class == "db.serverless" })
			return ui.Options(all...), err
		})
	lookup.Preset(&f, value)
	f.Help = cmp.Or(f.Help, "It has the vCPUs and the memory of the instance type with the same name.")
	return f
}

func storageField(gib int64) ui.Field {
	f := lookup.Integer("AllocatedStorage", storageLabel, gib)
	f.Help, f.Causes = "It grows before it fills, and cannot shrink.", []string{"storage"}
	return f
}

func (k *Kind) multiAZField(on bool) ui.Field {
	return checkbox(multiAZInput, multiAZLabel, on, k.pick("Adds a standby", "Adds a reader")+
		" that takes over if the primary fails. This doubles the vCPUs and the storage.")
}
