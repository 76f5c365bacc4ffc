package function

import (
	"encoding/base64"
	"encoding/json"
	"strings"

	"eucad/api/console/page"
	"eucad/api/console/ui"
	"eucad/api/lambda/wire"
	"eucad/store/cloud"
)

const maxShown = 64 << 10 // bytes of a result

var progress = ui.Parse(`<p id="calling" role="status" data-function="{{.}}"></p>`)

func testForm(r *page.Request) (*ui.Page, error) {
	if _, err := get(r); err != nil && !ui.Denied(err) { // calling it needs no permission to read it
		return nil, err
	}
	return testPage(r), nil
}

func testPage(r *page.Request, result ...ui.Component) *ui.Page {
	p := tab(r, result...)
	p.Scripts, p.Styles = []string{"function.js"}, []string{"function.css"}
	p.Form = &ui.Form{Submit: "Call function", Permission: "lambda:InvokeFunction",
		After: []ui.Component{ui.Custom{Template: progress, Data: *arnOf(r)}},
		Fields: []ui.Field{{Name: "test-event", Label: "Event", Type: ui.TextArea, Value: `{"name": "Ada"}`, Required: true,
			Causes: []string{"InvalidRequestContent"},
			Help:   "JSON, which the handler gets as its first argument. This is a real call, with all its effects."}}}
	return p
}

func test(r *page.Request) (page.Outcome, error) {
	name, err := nameOf(r)
	if err != nil {
		return page.Outcome{}, err
	}
	out, err := r.Call[wire.InvokeOutput](
		&wire.InvokeInput{FunctionName: name, LogType: new("Tail"), Payload: []byte(r.Text("test-event"))})
	if err != nil {
		return page.Outcome{}, err
	}
	verdict, payload := ui.Notice{Tone: ui.Good, Title: "The call succeeded"}, ui.Code{Label: "Result"}
	if out.FunctionError != nil {
		verdict, payload.Label = ui.Notice{Tone: ui.Bad, Title: "The function failed", Text: cause(out.Payload)}, "Error"
	}
	if payload.Text = valid(out.Payload[:min(len(out.Payload), maxShown)]); len(out.Payload) > maxShown {
		payload.Label += ": the first " + ui.Bytes(maxShown).Text + " of " + ui.Bytes(int64(len(out.Payload))).Text
	}
	result := []ui.Component{verdict, payload}
	if out.LogResult != nil {
		tail, _ := base64.StdEncoding.DecodeString(*out.LogResult) // the API has encoded it
		result = append(result, ui.Code{Label: "The end of its log", Text: valid(tail)})
	}
	return page.Outcome{Page: testPage(r, result...)}, nil
}

// valid returns a function's output as text. It can be any bytes, and can be cut within a character.
func valid(output []byte) string { return strings.ToValidUTF8(string(output), "\uFFFD") }

// cause summarizes a failure in the runtimes' format, or returns "".
func cause(payload []byte) string {
	var e struct{ ErrorType, ErrorMessage string }
	if json.Unmarshal(payload, &e) != nil {
		return ""
	}
	if e.ErrorType != "" {
		e.ErrorMessage = e.ErrorType + ": " + e.ErrorMessage
	}
	return cloud.Clip(e.ErrorMessage)
}
