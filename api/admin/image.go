package admin

import (
	"cmp"
	"context"
	"encoding/json"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
	"eucad/store/module/ssm"
)

// An Importer checks a file and keeps it in the image directory under the hash of its content.
// kind is "machine" for a disk image, "data" for one that may be a raw disk with any content,
// "appliance" for one that may be an OVA with several disks, "iso" for an installer, and
// "kernel" or "ramdisk" for a file that is kept as it is. size is that of r, or -1. progress is
// told how much of which step is done. A file that is refused is a Fault.
type Importer func(ctx context.Context, r io.Reader, size int64, kind string,
	progress func(step string, done, total int64)) (Content, error)

// Content is an imported file.
type Content = cloud.Imported

// Progress is one line of the answer to an import. The last one has Image, Pack or Error.
type Progress struct {
	Step  string       `json:"step,omitempty"`
	Done  int64        `json:"done,omitempty"`
	Total int64        `json:"total,omitempty"`
	Image *cloud.Image `json:"image,omitempty"`
	Pack  *cloud.Pack  `json:"pack,omitempty"`
	Error *Error       `json:"error,omitempty"`

	Notice string `json:"notice,omitempty"` // for the operator, beside Image
}

// last reports whether p ends an answer.
func (p *Progress) last() bool { return p.Image != nil || p.Pack != nil || p.Error != nil }

// importer serves an audited action that takes a file as the body of a POST. It answers with lines of Progress, of
// which do returns the last.
func importer(
	action string, do func(context.Context, *http.Request, func(step string, done, total int64)) (Progress, error),
) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		defer drain(r.Body)
		rc := http.NewResponseController(w)
		rc.EnableFullDuplex() // progress goes out while the body comes in; HTTP/1 only lets us ask
		w.Header().Set("Content-Type", "application/x-ndjson")
		out := json.NewEncoder(w)
		var last time.Time
		say := func(p Progress) {
			if !p.last() && p.Done != p.Total && time.Since(last) < 100*time.Millisecond {
				return
			}
			last = time.Now()
			out.Encode(p)
			rc.Flush()
		}
		done, err := do(audited(r, action), r, func(step string, done, total int64) {
			say(Progress{Step: step, Done: done, Total: total})
		})
		if err != nil {
			failed(r, err)
			say(Progress{Error: errorOf(err)})
			return
		}
		say(done)
	}
}

// importImage takes a disk image, with the parameters that readImport reads.
func (s *Server) importImage(w http.ResponseWriter, r *http.Request) {
	importer("ImportImage", s.doImport)(w, r)
}

// An importRequest says what image to make of a file.
type importRequest struct {
	image      cloud.Image
	account    string // name or id; unused if the image has a vendor
	parameters []string
	rootGiB    int64
	rootType   string
	kind       string // for the Importer
	hardware   cloud.HardwareChoice
}

func invalid(format string, args ...any) error {
	return cloud.Faultf("InvalidParameterValue", format, args...)
}

// readImport checks the parameters of an import as far as that is possible without the store.
func readImport(q url.Values) (*importRequest, error) {
	in := &importRequest{account: q.Get("account"), parameters: q["parameter"], rootType: q.Get("root-type")}
	in.rootGiB, _ = strconv.ParseInt(q.Get("root-gib"), 10, 64) // 0 if absent
	in.image = cloud.Image{
		ID: q.Get("image-id"), Vendor: cloud.Vendor{ID: q.Get("owner"), Alias: q.Get("owner-alias")},
		Name: q.Get("name"), Description: q.Get("description"), Type: q.Get("kind"), Arch: q.Get("arch"),
		State: cloud.ImageAvailable, RootDevice: cmp.Or(q.Get("root-device"), "/dev/sda1"),
		KernelID: q.Get("kernel"), RamdiskID: q.Get("ramdisk"), Origin: q.Get("origin"),
		UEFI: q.Get("uefi") == "true", Paravirtual: q.Get("paravirtual") == "true", EnaSupport: true,
		NoCloud: q.Get("nocloud") == "true", SSHUser: q.Get("ssh-user"), ImdsSupport: q.Get("imds-support"),
		Public: q.Get("public") == "true" || q.Get("owner") != "",
	}
	m := &in.image
	switch in.kind = m.Type; in.kind {
	case "machine":
		in.kind = "appliance"
	case "iso":
		m.Type = "machine"
	}
	var err error
	in.hardware, err = cloud.ParseHardware(q.Get("platform"), q.Get("hardware"))
	m.Hardware = in.hardware.Resolve(false)
	switch {
	case err != nil:
		return nil, err
	case in.kind == "iso" && m.Paravirtual:
		return nil, invalid("An ISO file cannot be a paravirtual image.")
	case cloud.ImagePrefix(m.Type) == "":
		return nil, invalid("The image kind must be machine, iso, kernel or ramdisk, not %q.", m.Type)
	case m.Arch != "x86_64" && m.Arch != "arm64":
		return nil, invalid("The architecture must be x86_64 or arm64, not %q.", m.Arch)
	case m.ImdsSupport != "" && m.ImdsSupport != "v2.0":
		return nil, invalid("The IMDS support must be v2.0, not %q.", m.ImdsSupport)
	case !cloud.IsRootDevice(m.RootDevice):
		return nil, invalid("The root device must be /dev/sda1 or /dev/xvda, not %q.", m.RootDevice)
	case m.Vendor.Alias != "" && m.Vendor.ID == "":
		return nil, invalid("--owner-alias needs --owner.")
	case len(in.parameters) > 0 && !m.Public:
		return nil, invalid("Every account can read a public parameter, so --parameter needs --owner or --public.")
	}
	if err := readFirmware(m, q); err != nil {
		return nil, err
	}
	for _, name := range in.parameters {
		if err := ssm.CheckPublicName(name); err != nil {
			return nil, err
		}
	}
	return in, m.Check()
}

// findOwner sets the account of an image that has no vendor.
func (in *importRequest) findOwner(ctx context.Context, rx store.Rx) error {
	if in.image.Vendor.ID != "" {
		return nil
	}
	a, err := findActive(ctx, rx, in.account)
	in.image.AccountID = a.ID
	return err
}

// doImport returns the last line of a successful import.
func (s *Server) doImport(ctx context.Context, r *http.Request, progress func(string, int64, int64)) (Progress, error) {
	q := r.URL.Query()
	in, err := readImport(q)
	if err != nil {
		return Progress{}, err
	}
	m := &in.image
	if err := s.DB.Read(ctx, func(rx store.Rx) error { // before the long work
		if err := in.findOwner(ctx, rx); err != nil {
			return err
		}
		return ec2.CheckImport(ctx, rx, m)
	}); err != nil {
		return Progress{}, err
	}
	size, err := strconv.ParseInt(q.Get("size"), 10, 64)
	if err != nil {
		size = -1
	}
	body, err := checkSums(r.Body, q.Get("sha256"), q.Get("sha512"))
	if err != nil {
		return Progress{}, err
	}
	c, err := s.Import(ctx, body, size, in.kind, progress)
	if rest, ok := body.(*summed); ok && err == nil { // the import may have had no use for the last bytes
		_, err = io.Copy(io.Discard, rest)
	}
	if err != nil {
		return Progress{}, err
	}
	notice := m.UseImport(c, in.hardware, q.Get("bios") == "true")
	if hasOutdatedKeys(m) {
		notice = strings.TrimSpace(notice + " The keys lack Microsoft's CAs of 2023: run eucad image update-keys.")
	}
	return Progress{Image: m, Notice: notice}, s.DB.Write(ctx, func(tx store.Tx) error {
		if err := in.findOwner(ctx, tx.Rx); err != nil {
			return err
		}
		if err := ec2.ImportImage(ctx, tx, m, in.rootGiB, in.rootType, c.More...); err != nil {
			return err
		}
		if err := setParameters(ctx, tx, in.parameters, m.ID); err != nil {
			return err
		}
		return tx.Audit(ctx)
	})
}
