package admin

import (
	"context"
	"encoding/base64"
	"fmt"
	"net/http"
	"strings"

	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/cloud/uefi"
	"eucad/store/module/ec2"
)

// UpdatedKeys is the answer to POST /images/{id}/update-keys.
type UpdatedKeys struct {
	Image string   `json:"image"`
	Added []string `json:"added"` // names of CAs
}

// updateImageKeys adds Microsoft's current Secure Boot CAs to an image. Its instances keep their own variables, to
// which their TPMs may have sealed secrets.
func (s *Server) updateImageKeys(r *http.Request) (UpdatedKeys, error) {
	ctx, out := audited(r, "UpdateImageKeys"), UpdatedKeys{Image: r.PathValue("id")}
	err := s.DB.Write(ctx, func(tx store.Tx) error {
		m, ok, err := ec2.Images.Find(ctx, tx, out.Image)
		switch {
		case err != nil:
			return err
		case !ok || m.Recycled != nil:
			return cloud.Faultf("InvalidAMIID.NotFound", "The image %q does not exist; see eucad image list.", out.Image)
		case !m.SecureBoot():
			return invalid("The image %s has no Secure Boot keys; import it with --secure-boot.", m.ID)
		}
		vars, err := uefi.ParseEC2(m.UEFIData)
		if out.Added = append([]string{}, uefi.RenewCAs(vars)...); err == nil && len(out.Added) > 0 {
			m.UEFIData, err = uefi.Decode(base64.StdEncoding.EncodeToString(uefi.MarshalEC2(vars))) // checks the size
		}
		if err != nil {
			return invalid("The UEFI data of %s cannot be updated: %v.", m.ID, err)
		}
		if err := ec2.Images.Put(ctx, tx, m); err != nil {
			return err
		}
		return tx.Audit(ctx)
	})
	return out, err
}

func hasOutdatedKeys(m *cloud.Image) bool {
	vars, err := uefi.ParseEC2(m.UEFIData)
	return err == nil && len(uefi.RenewCAs(vars)) > 0
}

// checkImageKeys finds the images that updateImageKeys would change.
func (s *Server) checkImageKeys(ctx context.Context) ([]Finding, error) {
	var images []cloud.Image
	err := s.DB.Read(ctx, func(rx store.Rx) (err error) {
		images, err = ec2.Images.All(ctx, rx)
		return err
	})
	var ids []string
	for _, m := range images {
		if m.Recycled == nil && hasOutdatedKeys(&m) {
			ids = append(ids, m.ID)
		}
	}
	if ids == nil {
		return nil, err
	}
	const shown = 10
	if len(ids) > shown {
		ids = append(ids[:shown], fmt.Sprintf("and %d more", len(ids)-shown))
	}
	return []Finding{{OK: true, Note: true, Fix: "for each, run eucad image update-keys IMAGE-ID",
		What: "these images lack Microsoft's Secure Boot CAs of 2023, and refuse newer boot loaders: " +
			strings.Join(ids, ", ")}}, err
}
