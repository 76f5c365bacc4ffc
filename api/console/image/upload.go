package image

import (
	"context"
	"crypto/sha512"
	"errors"
	"io"
	"net/http"

	"eucad/api/admin"
	"eucad/api/console/page"
	"eucad/api/console/ui"
	"eucad/store/cloud"
)

var uploadProgress = ui.Parse(`<progress id="sent" aria-label="Upload" value="0" hidden></progress>
<p id="upload-status" role="status"></p>`)

func uploadForm(*page.Request) (*ui.Page, error) {
	return &ui.Page{Title: "Upload image", Parent: parent, Scripts: []string{"image.js"}, Styles: []string{"upload.css"},
		Form: &ui.Form{Submit: "Upload", After: []ui.Component{ui.Custom{Template: uploadProgress}}, Fields: []ui.Field{
			{Name: "file", Label: "Disk image", Type: ui.File, Required: true,
				Help: "qcow2, raw, VMDK, VHD, VHDX, VDI, OVA or ISO, which may be compressed."},
			{Name: "iso", Label: "Install from this ISO file", Type: ui.Checkbox,
				Help: "Instances boot it as a CD, beside a blank root volume."},
			{Name: "name", Label: "Name", Required: true},
			{Name: "checksum", Label: "Checksum", Help: "The file is refused unless it has this SHA-256 or SHA-512."},
			{Name: "ssh-user", Label: "SSH user", Help: "Instances' pages show it in their ssh command."},
			{Name: "arch", Label: "Architecture", Type: ui.Select, Options: ui.Options("x86_64", "arm64")},
			{Name: "platform", Label: "Platform", Type: ui.Select, Options: automaticOr("Linux", "Windows")},
			{Name: "firmware", Label: "Boot mode", Type: ui.Select, Options: automaticOr("bios", "uefi")},
			{Name: "secure-boot", Label: "Enforce Secure Boot with Microsoft's keys", Type: ui.Checkbox},
			{Name: "tpm", Label: "Give each instance a TPM 2.0", Type: ui.Checkbox},
			{Name: "hardware", Label: "Hardware", Type: ui.Select, Options: automaticOr("virtio", "emulated"),
				Help: "Emulated SATA and e1000e devices are slower, but need no virtio drivers. Windows gets them by default."},
			{Name: "nocloud", Label: "Provide the key and user data on a NoCloud seed disk", Type: ui.Checkbox,
				Help: "For images that do not read EC2's instance metadata."},
			{Name: "public", Label: "Let every account launch it", Type: ui.Checkbox},
		}}}, nil
}

func automaticOr(values ...string) []ui.Option {
	return append([]ui.Option{{Label: "Automatic"}}, ui.Options(values...)...)
}

func uploadWithoutScript(*page.Request) (page.Outcome, error) {
	return page.Outcome{}, page.Invalid("file", "Uploading needs JavaScript. Without it, use eucad image import.")
}

// upload imports the request's body, with the form's fields in the query. It answers 202 once the file has arrived,
// because the conversion can take longer than a proxy waits.
func (im *Imports) upload(w http.ResponseWriter, r *page.Request) error {
	if err := im.receive(r); err != nil {
		r.RefuseUpload(http.StatusBadRequest, err)
		return nil
	}
	w.WriteHeader(http.StatusAccepted)
	return nil
}

var errInterrupted = errors.New("the upload was interrupted")

func (im *Imports) receive(r *page.Request) error {
	algorithm, size := "sha256", r.ContentLength
	if len(r.Value("checksum")) == 2*sha512.Size {
		algorithm = "sha512"
	}
	q := page.Params("kind", "machine", "account", r.Session.Viewer.Account, algorithm, r.Value("checksum"))
	for _, name := range []string{"name", "ssh-user", "arch", "platform", "secure-boot", "tpm", "hardware", "nocloud",
		"public"} {
		q.Set(name, r.Value(name))
	}
	if r.Value("iso") == "true" {
		q.Set("kind", "iso")
	}
	if firmware := r.Value("firmware"); firmware == "bios" || firmware == "uefi" {
		q.Set(firmware, "true")
	}
	file, sink := io.Pipe()
	ended := make(chan error, 1)
	err := im.start(r, cloud.Clip(r.Value("name")), func(ctx context.Context, to Reporter) (admin.Progress, error) {
		context.AfterFunc(ctx, func() { sink.CloseWithError(context.Cause(ctx)) }) // the browser may have stalled
		result, err := im.Admin.Import(ctx, "/images", q, file, size, to.Show)
		ended <- err
		return result, err
	})
	if err != nil {
		return err
	}
	if _, err := io.Copy(sink, r.Body); err == nil {
		return sink.Close()
	}
	sink.CloseWithError(errInterrupted)
	if err := <-ended; err != nil {
		return cloud.Faultf("InvalidRequest", "%s", err)
	}
	return nil // the import had no use for the end of an archive
}
