package function

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	"eucad/api/console/page"
	"eucad/api/console/ui"
	"eucad/api/lambda/wire"
	"eucad/api/query"
)

// triggers lists what may call the function, and leaves out the kinds that it has none of.
func triggers(r *page.Request, name *string) ui.Section {
	t := ui.Table{Label: "Triggers", Columns: []string{"Type", "Source", "Details"},
		Empty: ui.Empty{Text: "None. Users and roles can still call the function if their own policies allow it."}}
	s := ui.Box(t.Label)
	for _, add := range []func(*page.Request, *string, *ui.Table) (bool, error){addURLs, addEventSources, addStatements} {
		if more, err := add(r, name, &t); err != nil {
			s.Body = append(s.Body, ui.Failed(err))
		} else if more {
			t.Add("", ui.Value{}, ui.Text("There are more of this type, which the API lists."), ui.Value{})
		}
	}
	if t.Rows != nil || s.Body == nil { // after an error, it is not known that there are none
		s.Body = append(s.Body, t)
	}
	return s
}

func addURLs(r *page.Request, name *string, t *ui.Table) (more bool, _ error) {
	all, more, err := r.First(maxParts, &wire.ListFunctionUrlConfigsInput{FunctionName: name},
		func(out *wire.ListFunctionUrlConfigsOutput) []wire.FunctionUrlConfig { return out.FunctionUrlConfigs })
	for _, u := range all {
		t.Add("", ui.Text("URL"), ui.Mono(*u.FunctionUrl),
			ui.Textf("Calls %s. Authentication: %s", Link(*u.FunctionArn).Text, *u.AuthType))
	}
	return more, err
}

func addEventSources(r *page.Request, name *string, t *ui.Table) (more bool, _ error) {
	all, more, err := r.First(maxParts, &wire.ListEventSourceMappingsInput{FunctionName: name},
		func(out *wire.ListEventSourceMappingsOutput) []wire.EventSourceMappingConfiguration {
			return out.EventSourceMappings
		})
	for _, m := range all {
		state := ui.State(*m.State)
		state.Note = fmt.Sprint("Batches of up to ", query.Val(m.BatchSize))
		t.Add("", ui.Text("Event source"), ui.Mono(*m.EventSourceArn), state)
	}
	return more, err
}

func addStatements(r *page.Request, name *string, t *ui.Table) (more bool, _ error) {
	out, err := r.Call[wire.GetPolicyOutput](&wire.GetPolicyInput{FunctionName: name})
	if isMissing(err) {
		return false, nil
	} else if err != nil {
		return false, err
	}
	var policy struct {
		Statement []struct { // as AddPermission writes them
			Sid, Action string
			Principal   any
			Condition   map[string]map[string]string
		}
	}
	err = json.Unmarshal([]byte(*out.Policy), &policy)
	for _, s := range policy.Statement {
		source := ui.Value{Text: "Anybody", Note: s.Sid}
		named, _ := s.Principal.(map[string]any) // otherwise it is "*"
		for _, principal := range named {
			source.Text = fmt.Sprint(principal)
		}
		details := ui.List(ui.Text(s.Action))
		for _, operator := range slices.Sorted(maps.Keys(s.Condition)) {
			for _, key := range slices.Sorted(maps.Keys(s.Condition[operator])) {
				details.Items = append(details.Items, ui.Text(key+": "+s.Condition[operator][key]))
			}
		}
		t.Add("", ui.Text("Permission"), source, details)
	}
	return false, err
}
