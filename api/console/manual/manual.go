// Package manual serves eucad's manual as pages of the console, so that a site without internet access has the manual
// of the release that it runs.
//
// The files have the same paths as in the repository, so their relative links work unchanged. They need a session,
// because they name the release.
package manual

import (
	"io/fs"
	"net/http"
	"path"
	"sync"

	"eucad/api/console/page"
	"eucad/api/console/ui"
)

const index = ui.ManualPath + "/docs/README.md"

// Register adds the pages. Only package main embeds the files, so they are nil in most tests.
func Register(o page.Router, files fs.FS) {
	o.Handle("GET "+ui.ManualPath, func(_ http.ResponseWriter, r *page.Request) error {
		return r.Follow(page.Outcome{URL: index})
	})
	sections := sync.OnceValues(func() ([]section, error) { return readSections(files) })
	o.Handle("GET "+searchPath, func(_ http.ResponseWriter, r *page.Request) error {
		if files == nil {
			return page.ErrNotFound
		}
		all, err := sections()
		if err != nil {
			return err
		}
		return r.Render(http.StatusOK, search(all, r.Value("q")))
	})
	o.Handle("GET "+ui.ManualPath+"/{name...}", func(w http.ResponseWriter, r *page.Request) error {
		if files == nil {
			return page.ErrNotFound
		}
		name := path.Clean(r.PathValue("name"))
		if contentType := pictureTypes[path.Ext(name)]; contentType != "" {
			return servePicture(w, files, name, contentType)
		}
		p, err := build(files, name)
		if err != nil {
			return err
		}
		if r.URL.Path != index {
			p.Parent = ui.Link("Manual", index)
		}
		p.Actions = []ui.Action{{Label: "Search the manual", URL: searchPath}}
		return r.Render(http.StatusOK, p)
	})
}

var pictureTypes = map[string]string{".png": "image/png", ".svg": "image/svg+xml"}

func servePicture(w http.ResponseWriter, files fs.FS, name, contentType string) error {
	content, err := fs.ReadFile(files, name)
	if err != nil {
		return page.ErrNotFound
	}
	w.Header().Set("Content-Type", contentType)
	w.Header().Set("Content-Security-Policy", page.ContentSecurityPolicy+" 'unsafe-inline'") // a diagram's own styles
	w.Write(content)
	return nil
}

// build returns the page for a Markdown file, another text or a folder.
func build(files fs.FS, name string) (*ui.Page, error) {
	if entries, err := fs.ReadDir(files, name); err == nil {
		var links []ui.Value
		for _, e := range entries {
			links = append(links, ui.Link(e.Name(), path.Join(ui.ManualPath, name, e.Name())))
		}
		return &ui.Page{Title: path.Join("eucad", name),
			Body: []ui.Component{ui.Details{{Label: "Files", Value: ui.List(links...)}}}}, nil
	}
	content, err := fs.ReadFile(files, name)
	switch {
	case err != nil:
		return nil, page.ErrNotFound
	case path.Ext(name) == ".md":
		return render(files, name, content)
	}
	return &ui.Page{Title: path.Base(name), Styles: styles,
		Body: []ui.Component{ui.Code{Label: name, Text: string(content), Filename: path.Base(name)}}}, nil
}
