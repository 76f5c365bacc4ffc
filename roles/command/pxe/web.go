package pxe

import (
	"bytes"
	"cmp"
	"context"
	_ "embed"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/http/httputil"
	"net/netip"
	"net/url"
	"os"
	"path"
	"path/filepath"
	"strings"
	"text/template"
	"time"

	"al.essio.dev/pkg/shellescape"

	"eucad/api/admin"
	"eucad/roles/command/deploy"
)

//go:embed answers.txt
var answersText string

func (s *server) handler() http.Handler {
	answers := template.Must(template.New("").Funcs(template.FuncMap{"quote": shellescape.Quote}).Parse(answersText))
	mux := http.NewServeMux()
	mux.Handle("GET /debian/", http.StripPrefix("/debian", files(s.Mirror)))
	mux.Handle("GET /installer/", http.StripPrefix("/installer", files(s.Installer)))
	mux.HandleFunc("GET /eucad.deb", func(w http.ResponseWriter, r *http.Request) { http.ServeFile(w, r, s.Package.Path) })
	if s.Firmware != "" {
		mux.HandleFunc("GET /firmware.cpio.gz", func(w http.ResponseWriter, r *http.Request) {
			http.ServeFile(w, r, s.Firmware)
		})
	}
	mux.HandleFunc("GET /machine/{mac}/{what}", func(w http.ResponseWriter, r *http.Request) {
		var text bytes.Buffer
		var listErr error
		if r.PathValue("what") == "boot" { // the step that leads to erasing the disk
			listErr = s.followMachines(r.Context())
		}
		m, err := s.register.with(r.Context(), r.PathValue("mac"), func(m *Machine, _ []Machine) error {
			if listErr != nil && m.Listed && m.State != Installed {
				return fmt.Errorf("cannot confirm the approval: %w", listErr)
			}
			name, data, err := s.answer(r, m)
			if err != nil {
				return err
			}
			return answers.ExecuteTemplate(&text, name, data)
		})
		if err != nil {
			slog.Warn("refused a machine's request", "mac", m.MAC, "from", r.RemoteAddr, "err", err)
			http.Error(w, err.Error(), http.StatusForbidden)
			return
		}
		if s.tell(m); r.PathValue("what") == "token" {
			s.register.sameAs(r.Context(), m, strings.Split(r.FormValue("cards"), ","))
		}
		w.Write(text.Bytes())
	})
	return mux
}

// An order is what the answers to a machine are made of.
type order struct {
	Machine
	*Options
	Server, URL string // ours, and the machine's there
	Netmask     net.IP
	FromFiles   bool   // the mirror is a directory
	Flags       string // of eucad setup
	Token       string
}

// maxProblem bounds the text that a machine reports, in bytes.
const maxProblem = 300

// answer returns the template for a request of a machine, and notes how far that is. It gets
// one token for each approval.
func (s *server) answer(r *http.Request, m *Machine) (name string, o order, err error) {
	name = r.PathValue("what")
	o = order{Machine: *m, Options: &s.Options, Server: s.address(), URL: "http://" + s.address() + "/machine/" + m.MAC,
		Netmask: net.IP(net.CIDRMask(s.own.Bits(), 32)), FromFiles: urlOf(s.Mirror) == nil}
	from, _ := netip.ParseAddrPort(r.RemoteAddr)
	switch {
	case !s.own.Contains(from.Addr()) || m.Address.IsValid() && m.Address != from.Addr():
		return "", o, errors.New("the request does not come from the machine's address")
	case name == "boot" && (m.State == Waiting || m.State == Installed):
		return string(m.State), o, nil
	case name != "boot" && m.State != Installing:
		return "", o, fmt.Errorf("it is %s", m.State)
	}
	var c admin.Cloud
	if err := s.api.Call(r.Context(), "GET", "/cloud", &c); err != nil {
		return "", o, err
	}
	if inCloud(c, m.Name) { // it has joined in another way
		m.move(Installed)
		return string(Installed), o, nil
	}
	t := s.Target
	t.Zone = cmp.Or(m.Zone, t.Zone)
	ways, err := t.Ways(c, s.own.Addr().String())
	if err != nil {
		return "", o, err
	}
	switch o.Flags = shellescape.QuoteCommand(t.Flags(c, ways[0])); name {
	case "boot":
		m.move(Installing)
		m.Problem = ""
	case "failed":
		why := r.FormValue("why")
		m.Problem = why[:min(len(why), maxProblem)]
		slog.Error("a machine's installation failed", "mac", m.MAC, "node", m.Name, "err", m.Problem)
	case "token":
		m.move(Installed)
		o.Token, err = deploy.NewToken(r.Context(), s.api, m.Name, t, 24*time.Hour)
	}
	return name, o, err
}

// urlOf returns the URL that a place is; nil for a directory.
func urlOf(place string) *url.URL {
	if u, err := url.Parse(place); err == nil && u.Host != "" {
		u.Path = cmp.Or(u.Path, "/")
		return u
	}
	return nil
}

// files serves those of a place. Redirections are followed here, for machines may have no way out.
func files(place string) http.Handler {
	base := urlOf(place)
	if base == nil {
		return http.FileServer(http.Dir(place))
	}
	return &httputil.ReverseProxy{Transport: following{}, Rewrite: func(r *httputil.ProxyRequest) {
		r.Out.URL, r.Out.Host, r.Out.RequestURI = base.JoinPath(path.Clean(r.In.URL.Path)), "", ""
	}}
}

type following struct{}

func (following) RoundTrip(r *http.Request) (*http.Response, error) {
	resp, err := http.DefaultClient.Do(r)
	if err == nil && resp.StatusCode >= http.StatusBadRequest { // the installer only says that a download has failed
		slog.Warn("the mirror returned an error", "url", r.URL.Redacted(), "status", resp.Status)
	}
	return resp, err
}

// has returns an error unless a place has a file.
func has(ctx context.Context, place, name string) error {
	base := urlOf(place)
	if base == nil {
		_, err := os.Stat(filepath.Join(place, name))
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	r, err := http.NewRequestWithContext(ctx, "GET", base.JoinPath(name).String(), nil)
	if err != nil {
		return err
	}
	resp, err := http.DefaultClient.Do(r)
	if err != nil {
		return err
	}
	if resp.Body.Close(); resp.StatusCode != http.StatusOK {
		return fmt.Errorf("%s: %s", r.URL.Redacted(), resp.Status)
	}
	return nil
}
