package admin

import (
	"context"
	"encoding/json"
	"io"
	"net/http"
	"strconv"
	"time"

	"eucad/store"
	"eucad/store/cloud"
)

// An Importer reads a disk image (or, kind "kernel" or "ramdisk", a file that
// is kept as it is), checks it, and keeps it in the image directory under the
// hash of its content. size is that of r, or -1. progress is told how much of
// which step is done. A file that is no good is a Fault.
type Importer func(ctx context.Context, r io.Reader, size int64, kind string,
	progress func(step string, done, total int64)) (Content, error)

// Content is an imported file.
type Content struct {
	Hash      string // names the file
	SizeBytes int64  // virtual
}

// Progress is one line of the answer to an import. The last one has Image or Error.
type Progress struct {
	Step  string       `json:"step,omitempty"`
	Done  int64        `json:"done,omitempty"`
	Total int64        `json:"total,omitempty"`
	Image *cloud.Image `json:"image,omitempty"`
	Error *Error       `json:"error,omitempty"`
}

// importImage takes a disk image as the body of a POST with the parameters
// account, name, description, kind (machine, kernel, ramdisk), arch, kernel,
// ramdisk, public, uefi, paravirtual, sha256 (of the body); it answers with lines of Progress.
func (s *Server) importImage(w http.ResponseWriter, r *http.Request) {
	defer drain(r.Body)
	rc := http.NewResponseController(w)
	rc.EnableFullDuplex() // progress goes out while the body comes in; HTTP/1 only lets us ask
	w.Header().Set("Content-Type", "application/x-ndjson")
	out := json.NewEncoder(w)
	var last time.Time
	say := func(p Progress) {
		if p.Image == nil && p.Error == nil && p.Done != p.Total && time.Since(last) < 100*time.Millisecond {
			return
		}
		last = time.Now()
		out.Encode(p)
		rc.Flush()
	}
	m, err := s.doImport(audited(r, "ImportImage"), r, func(step string, done, total int64) {
		say(Progress{Step: step, Done: done, Total: total})
	})
	if err != nil {
		failed(r, err)
		say(Progress{Error: errorOf(err)})
		return
	}
	say(Progress{Image: &m})
}

func (s *Server) doImport(
	ctx context.Context, r *http.Request, progress func(string, int64, int64),
) (cloud.Image, error) {
	q := r.URL.Query()
	m := cloud.Image{
		Name: q.Get("name"), Description: q.Get("description"), Type: q.Get("kind"), Arch: q.Get("arch"), State: "available",
		RootDevice: "/dev/sda1", KernelID: q.Get("kernel"), RamdiskID: q.Get("ramdisk"),
		UEFI: q.Get("uefi") == "true", Public: q.Get("public") == "true", EnaSupport: true,
		Paravirtual: q.Get("paravirtual") == "true",
	}
	switch {
	case cloud.ImagePrefix(m.Type) == "":
		return m, cloud.Faultf("InvalidParameterValue", "An image is a machine, kernel or ramdisk, not %q.", m.Type)
	case m.Arch != "x86_64" && m.Arch != "arm64":
		return m, cloud.Faultf("InvalidParameterValue", "The architecture of an image is x86_64 or arm64, not %q.", m.Arch)
	}
	if err := m.Check(); err != nil {
		return m, err
	}
	account := q.Get("account")
	if err := s.DB.Read(ctx, func(rx store.Rx) error { // before the long work
		a, err := findActive(ctx, rx, account)
		m.AccountID = a.ID
		if err != nil {
			return err
		}
		return rx.CheckImage(ctx, &m)
	}); err != nil {
		return m, err
	}
	size, err := strconv.ParseInt(q.Get("size"), 10, 64)
	if err != nil {
		size = -1
	}
	body, err := checkSum(r.Body, q.Get("sha256"))
	if err != nil {
		return m, err
	}
	c, err := s.Import(ctx, body, size, m.Type, progress)
	if rest, ok := body.(*summed); ok && err == nil { // the import may have had no use for the last bytes
		_, err = io.Copy(io.Discard, rest)
	}
	if err != nil {
		return m, err
	}
	m.Hash, m.SizeBytes = c.Hash, c.SizeBytes
	err = s.DB.Write(ctx, func(tx store.Tx) error {
		a, err := findActive(ctx, tx.Rx, account)
		if err != nil {
			return err
		}
		m.AccountID = a.ID
		if err := tx.AddImage(ctx, &m); err != nil {
			return err
		}
		return tx.Audit(ctx)
	})
	return m, err
}
