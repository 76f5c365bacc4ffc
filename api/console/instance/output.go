package instance

import (
	"encoding/base64"
	"regexp"
	"strings"
	"sync"

	"eucad/api/console/lookup"
	"eucad/api/console/page"
	"eucad/api/console/ui"
	"eucad/api/ec2/wire"
	"eucad/api/query"
)

// output is not live: each update would ask the node, and would move the text that the user reads.
func output(r *page.Request) (*ui.Page, error) {
	i, err := fromPath(r)
	if err != nil {
		return nil, err
	}
	id := *i.InstanceId
	return &ui.Page{Title: title(i), Parent: parent, Status: lookup.InstanceStates(r, *i)[0], Tabs: ui.InstanceTabs(id),
		Actions: []ui.Action{r.Action("Refresh", ui.Resource(id).URL+"/output", "ec2:GetConsoleOutput")},
		Body:    []ui.Component{consoleOutput(r, id)}}, nil
}

func consoleOutput(r *page.Request, id string) ui.Component {
	out, err := r.Call[wire.GetConsoleOutputOutput](&wire.GetConsoleOutputInput{InstanceId: &id, Latest: new(true)})
	if err != nil {
		return ui.Failed(err)
	}
	text, err := base64.StdEncoding.DecodeString(query.Val(out.Output))
	switch {
	case err != nil:
		return ui.Failed(err)
	case len(text) == 0:
		return ui.Empty{Text: "The instance has written nothing to its serial port yet. Refresh in a moment."}
	}
	return ui.Code{Label: "Output until " + ui.Time(query.Val(out.Timestamp)).Text, Filename: id + ".log",
		Text: PlainOutput(string(text))}
}

// PlainOutput returns a guest's console output without what only a terminal understands.
func PlainOutput(text string) string {
	return terminalControls().ReplaceAllString(strings.ToValidUTF8(text, "\uFFFD"), "")
}

// terminalControls matches ECMA-48's control sequences, and control characters other than tab and line feed.
var terminalControls = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`\x1b\[[0-?]*[ -/]*[@-~]|\x1b[ -/]*[0-~]|[\x00-\x08\x0b-\x1f\x7f-\x9f]`)
})
