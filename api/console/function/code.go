package function

import (
	"bytes"
	"io"
	"mime"
	"net/http"

	"eucad/api/console/page"
	"eucad/api/console/ui"
	"eucad/api/lambda/wire"
	"eucad/store/cloud"
)

const (
	sourceInput = "source-text"
	updateCode  = "lambda:UpdateFunctionCode"
)

// sourceField has the file as its Version, because a change of the handler can put another file in its place.
func sourceField(file, text string) ui.Field {
	return ui.Field{Name: sourceInput, Label: file, Type: ui.TextArea, Value: text, Version: file, Required: true}
}

func readSource(r *page.Request, f *wire.GetFunctionOutput) (*source, error) {
	c := f.Configuration
	if *c.CodeSize > maxEditedZip {
		return nil, cloud.Faultf(notEditable, "The ZIP file is larger than %s.", ui.Bytes(maxEditedZip).Text)
	}
	var data bytes.Buffer
	if err := r.Download("lambda", *f.Code.Location, func(int, http.Header) io.Writer { return &data }); err != nil {
		return nil, err
	}
	if int64(data.Len()) != *c.CodeSize {
		return nil, cloud.Faultf(cloud.Unavailable, "The code cannot be read to its end. Try again.")
	}
	return openSource(data.Bytes(), *c.Runtime, *c.Handler)
}

func codeForm(r *page.Request) (*ui.Page, error) {
	f, err := get(r)
	if err != nil {
		return nil, err
	}
	p := tab(r)
	p.Actions = []ui.Action{r.Action("Download ZIP file", url(r, "download"), ""),
		r.Action("Upload ZIP file", url(r, "upload"), updateCode)}
	s, err := readSource(r, f)
	if cloud.FaultCode(err) == notEditable {
		p.Body = []ui.Component{ui.Notice{Tone: ui.Neutral, Title: "To change this code, download it and upload it again",
			Text: ui.Failed(err).Text}}
		return p, nil
	} else if err != nil {
		p.Body = []ui.Component{ui.Failed(err)}
		return p, nil
	}
	field := sourceField(s.file.Name, s.text)
	if len(s.archive.File) > 1 {
		field.Help = "The other files in the ZIP file are kept."
	}
	p.Styles, p.Form = []string{"function.css"}, &ui.Form{Submit: "Save", Permission: updateCode,
		Revision: *f.Configuration.RevisionId, Fields: []ui.Field{field}}
	return p, nil
}

func saveCode(r *page.Request) (page.Outcome, error) {
	f, err := get(r)
	if err != nil {
		return page.Outcome{}, err
	}
	s, err := readSource(r, f)
	if err != nil {
		return page.Outcome{}, err
	}
	text := r.Text(sourceInput)
	if text == s.text {
		return page.Done(url(r, "test"), "The code has not changed."), nil
	}
	data, err := s.with(text, r.Now())
	if err != nil {
		return page.Outcome{}, err
	}
	return putCode(r, data)
}

func uploadForm(r *page.Request) (*ui.Page, error) {
	f, err := get(r)
	if err != nil {
		return nil, err
	}
	c, field := f.Configuration, zipField
	field.Version = *c.CodeSha256
	return &ui.Page{Title: "Upload ZIP file", Parent: ui.Link(*c.FunctionName, url(r, "code")),
		Intro: "It replaces all of the function's code. The handler is " + *c.Handler + ".", Styles: []string{"upload.css"},
		Form: &ui.Form{Submit: "Upload", Edit: true, Permission: updateCode, Revision: *c.RevisionId,
			Fields: []ui.Field{field}}}, nil
}

func upload(r *page.Request) (page.Outcome, error) {
	data, err := r.File(zipField.Name)
	if err != nil {
		return page.Outcome{}, err
	}
	return putCode(r, data)
}

func putCode(r *page.Request, data []byte) (page.Outcome, error) {
	name, err := nameOf(r)
	if err != nil {
		return page.Outcome{}, err
	}
	return page.Done(url(r, "test"), "Saved the code. The next call runs it."),
		save(r, &wire.UpdateFunctionCodeInput{FunctionName: name, ZipFile: data, RevisionId: r.Revision()})
}

// download passes the code on, because the browser may not reach or trust the API's endpoint.
func download(w http.ResponseWriter, r *page.Request) error {
	f, err := get(r)
	if err != nil {
		return err
	}
	return r.Download("lambda", *f.Code.Location, func(_ int, from http.Header) io.Writer {
		h := w.Header()
		h.Set("Content-Length", from.Get("Content-Length")) // so that a part cannot pass for the whole file
		h.Set("Content-Type", "application/zip")
		h.Set("Content-Disposition",
			mime.FormatMediaType("attachment", map[string]string{"filename": r.Value("name") + ".zip"}))
		return w
	})
}
