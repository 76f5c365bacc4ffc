package admin

import (
	"context"
	"net/http"
	"slices"

	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
	"eucad/store/module/ssm"
)

// PublishedImagesPath is where images are published under a vendor's id. A POST is the same as
// one to /images, but an older front end refuses it instead of ignoring the vendor.
const PublishedImagesPath = "/published-images"

// A PublishedImage is a vendor's image with the public parameters that name it.
type PublishedImage struct {
	cloud.Image
	Parameters []string
}

func (s *Server) handlePublishedImages(mux *http.ServeMux) {
	mux.HandleFunc("POST "+PublishedImagesPath, s.importImage)
	mux.Handle("GET "+PublishedImagesPath, answer(func(r *http.Request) (all []PublishedImage, err error) {
		err = s.DB.Read(r.Context(), func(rx store.Rx) (err error) {
			all, err = listImages(r.Context(), rx, r.FormValue("accounts") == "true")
			return err
		})
		return all, err
	}))
	mux.Handle("DELETE "+PublishedImagesPath+"/{id}", answer(s.unpublishImage))
	mux.Handle("POST "+PublishedImagesPath+"/{id}/parameters", answer(s.moveParameters))
}

// listImages returns all published images, and optionally those of all accounts, oldest first.
func listImages(ctx context.Context, rx store.Rx, ofAccounts bool) (_ []PublishedImage, err error) {
	var images []cloud.Image
	if ofAccounts {
		images, err = ec2.Images.All(ctx, rx)
		images = slices.DeleteFunc(images, func(m cloud.Image) bool { return m.Recycled != nil || m.OfPack() })
	} else {
		images, err = ec2.PublishedImages(ctx, rx)
	}
	if err != nil {
		return nil, err
	}
	parameters, err := ssm.Public(ctx, rx)
	names := map[string][]string{}
	for _, p := range parameters {
		names[p.Latest.Value] = append(names[p.Latest.Value], p.Name)
	}
	all := make([]PublishedImage, len(images))
	for i, m := range images {
		all[i] = PublishedImage{m, names[m.ID]}
	}
	slices.SortStableFunc(all, func(a, b PublishedImage) int { return a.Created.Compare(b.Created) })
	return all, err
}

// setParameters points public parameters at an image. It also updates the parameter that
// DescribeImages reports for each published image.
func setParameters(ctx context.Context, tx store.Tx, names []string, id string) error {
	for _, name := range names {
		if err := ssm.Publish(ctx, tx, name, id); err != nil {
			return err
		}
	}
	all, err := listImages(ctx, tx.Rx, false)
	if err != nil {
		return err
	}
	for _, m := range all {
		first := ""
		if len(m.Parameters) > 0 {
			first = m.Parameters[0]
		}
		if m.PublicParameter != first {
			m.PublicParameter = first
			if err := ec2.Images.Put(ctx, tx, m.Image); err != nil {
				return err
			}
		}
	}
	return nil
}

// changePublished runs change on the published image that a request names, and returns that image.
func (s *Server) changePublished(
	r *http.Request, action string, change func(context.Context, store.Tx, cloud.Image) error,
) (m cloud.Image, err error) {
	ctx, id := audited(r, action), r.PathValue("id")
	err = s.DB.Write(ctx, func(tx store.Tx) (err error) {
		var ok bool
		switch m, ok, err = ec2.Images.Find(ctx, tx, id); {
		case err != nil:
			return err
		case !ok:
			return cloud.Faultf("InvalidAMIID.NotFound", "The image %q does not exist; see eucad image list.", id)
		case m.AccountID != "":
			return invalid("The image %s belongs to the account %s, which can deregister it.", id, m.AccountID)
		}
		if err := change(ctx, tx, m); err != nil {
			return err
		}
		return tx.Audit(ctx)
	})
	return m, err
}

func (s *Server) moveParameters(r *http.Request) (cloud.Image, error) {
	return s.changePublished(r, "PutPublicParameters", func(ctx context.Context, tx store.Tx, m cloud.Image) error {
		return setParameters(ctx, tx, r.URL.Query()["parameter"], m.ID)
	})
}

func (s *Server) unpublishImage(r *http.Request) (out RemovedImage, err error) {
	out.Image, err = s.changePublished(r, "UnpublishImage", func(ctx context.Context, tx store.Tx, m cloud.Image) error {
		if err := ec2.UnpublishImage(ctx, tx, m); err != nil {
			return err
		}
		public, err := ec2.Images.List(ctx, tx, "")
		if err == nil {
			out.UsedBy, err = imageUsers(ctx, tx.Rx, m.ID)
		}
		if err != nil {
			return err
		}
		if err := ssm.Withdraw(ctx, tx, func(id string) bool {
			return slices.ContainsFunc(public, func(o cloud.Image) bool { return o.ID == id })
		}); err != nil {
			return err
		}
		return setParameters(ctx, tx, nil, "")
	})
	return out, err
}
