package web

import (
	"context"
	"net/http"

	"eucad/api/admin"
	"eucad/api/console/image"
	"eucad/roles/command/catalog"
)

// imageImports returns what pulls and uploads images for the web console. It offers only the built-in catalog,
// because another one can name files on this host.
func imageImports(operator http.Handler) *image.Imports {
	client := admin.NewLocalClient(operator)
	return &image.Imports{Admin: client, Catalog: func(ctx context.Context) (all []image.Stock, err error) {
		c, err := catalog.Load(ctx, "")
		if err != nil {
			return nil, err
		}
		for _, e := range c.Images {
			all = append(all, image.Stock{Name: e.Name,
				Pull: func(ctx context.Context, mirror string, to image.Reporter) (admin.Progress, error) {
					return catalog.Importer{Client: client, Show: to.Show, Note: to.Note}.Pull(ctx, &e, mirror)
				}})
		}
		return all, nil
	}}
}
