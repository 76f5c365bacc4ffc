package image

import (
	"context"
	"net/url"
	"slices"

	"eucad/api/admin"
	"eucad/api/console/page"
	"eucad/api/console/ui"
)

func (im *Imports) pullForm(r *page.Request) (*ui.Page, error) {
	all, err := im.Catalog(r.Context())
	stock := ui.Field{Name: "stock", Label: "Image", Type: ui.Select}
	for _, s := range all {
		stock.Options = append(stock.Options, ui.Options(s.Name)...)
	}
	return &ui.Page{Title: "Pull image", Parent: parent,
		Intro: "The front end downloads the distribution's latest cloud image, verifies its checksum, " +
			"and publishes it for all accounts.",
		Form: &ui.Form{Submit: "Pull", Fields: []ui.Field{stock,
			{Name: "mirror", Label: "Mirror", Placeholder: "https://mirror.example.com",
				Help: "For a cloud without internet access. https://HOST/PATH is then read from MIRROR/HOST/PATH."},
		}}}, err
}

func (im *Imports) pull(r *page.Request) (page.Outcome, error) {
	all, err := im.Catalog(r.Context())
	if err != nil {
		return page.Outcome{}, err
	}
	name, mirror := r.Value("stock"), r.Value("mirror")
	at := slices.IndexFunc(all, func(s Stock) bool { return s.Name == name })
	if at < 0 {
		return page.Outcome{}, page.Invalid("stock", "Choose an image of the catalog.")
	}
	if mirror != "" { // not a directory: a session of the console gives no access to the host's files
		u, err := url.Parse(mirror)
		if err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Host == "" {
			return page.Outcome{}, page.Invalid("mirror", "The mirror must be an http or https URL.")
		}
		mirror = (&url.URL{Scheme: u.Scheme, User: u.User, Host: u.Host, Path: u.Path}).String()
	}
	err = im.start(r, name, func(ctx context.Context, to Reporter) (admin.Progress, error) {
		return all[at].Pull(ctx, mirror, to)
	})
	return page.Done(parent.URL, "Started to pull %s. You can leave this page.", name), err
}
