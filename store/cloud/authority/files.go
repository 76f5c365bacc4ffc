package authority

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"eucad/store/base/file"
)

// A Kind is one of a cloud's CAs. They are separate, or clients would take any host for the API.
type Kind string

// The kinds.
const (
	API   Kind = "api"   // signs for the API, the web console and interface endpoints
	Hosts Kind = "hosts" // admits hosts
)

// Kinds lists all kinds.
var Kinds = []Kind{API, Hosts}

// Files in the state directory of a front end.
const (
	HostsKeyFile = "ca/ca.pem"
	APIKeyFile   = "api/ca.key"
	APICertFile  = "api/ca.pem"    // for clients
	BundleFile   = "ca-bundle.pem" // for clients: APICertFile and the host's public CAs
)

// Path returns the file with the private keys in a state directory.
func (k Kind) Path(dir string) string {
	if k == API {
		return filepath.Join(dir, APIKeyFile)
	}
	return filepath.Join(dir, HostsKeyFile)
}

// Setting names the sealed setting through which front ends share the CA.
func (k Kind) Setting() string { return "ca-" + string(k) }

// Load reads the CA in a state directory. The error is fs.ErrNotExist if there is none.
func (k Kind) Load(dir string) (State, error) { return Read(k.Path(dir)) }

// Open is Load, but creates the CA of a new cloud, and brings the files for clients up to date.
func (k Kind) Open(dir string) (State, error) {
	if k == Hosts {
		return ReadOrCreate(k.Path(dir))
	}
	if err := Upgrade(dir); err != nil {
		return State{}, err
	}
	if public := filepath.Join(dir, APICertFile); exists(public) && !exists(k.Path(dir)) {
		return State{}, fmt.Errorf("%s is missing: restore a backup, or delete %s to create a new CA, which all "+
			"clients must then be given", k.Path(dir), public)
	}
	s, err := ReadOrCreate(k.Path(dir))
	if err != nil {
		return s, err
	}
	return s, s.publish(dir)
}

// Save replaces the CA in a state directory.
func (k Kind) Save(dir string, s State) error {
	if err := file.MakeDir(filepath.Dir(k.Path(dir)), 0o700); err != nil {
		return err
	}
	// A replacement must not begin unless the files for clients have the new CA, or finishing it would lock them out.
	if k == API && s.Replacing() && exists(k.Path(dir)) {
		if err := s.publish(dir); err != nil {
			return err
		}
	}
	if err := file.Write(k.Path(dir), s.Secret()); err != nil || k == Hosts {
		return err
	}
	return s.publish(dir)
}

// Upgrade moves the API's private key out of APICertFile, where releases up to 0.10.0 and their backups have it.
func Upgrade(dir string) error {
	path := filepath.Join(dir, APICertFile)
	b, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) || err == nil && !hasKey(b) {
		return nil
	}
	s, err := Read(path)
	if err != nil {
		return err
	}
	if current, err := API.Load(dir); err == nil && current.Supersedes(s) {
		s = current
	}
	return API.Save(dir, s)
}

// Read reads a file with a CA's private keys.
func Read(path string) (State, error) {
	b, err := os.ReadFile(path)
	if err != nil {
		return State{}, err
	}
	s, err := Parse(b)
	if err != nil {
		return s, fmt.Errorf("read the CA in %s: %w", path, err)
	}
	return s, nil
}

// ReadOrCreate is Read, but creates a missing file. Concurrent callers get the same CA.
func ReadOrCreate(path string) (State, error) {
	if !exists(path) {
		signer, err := newSigner(nil)
		if err = errors.Join(err, os.MkdirAll(filepath.Dir(path), 0o700)); err == nil {
			_, err = file.Make(path, State{Signer: signer}.Secret())
		}
		if err != nil {
			return State{}, fmt.Errorf("create a CA: %w", err)
		}
	}
	return Read(path)
}

// publish writes the files for the API's clients, unless they are current: a full disk must not prevent a start.
func (s State) publish(dir string) error {
	certs := PEM(s.Trusted()...)
	for name, content := range map[string][]byte{APICertFile: certs, BundleFile: append(publicRoots(), certs...)} {
		path := filepath.Join(dir, name)
		if old, err := os.ReadFile(path); err != nil || !bytes.Equal(old, content) {
			if err := file.Write(path, content); err != nil {
				return err
			}
		}
		if err := os.Chmod(path, 0o644); err != nil {
			return err
		}
	}
	return nil
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return !errors.Is(err, fs.ErrNotExist)
}

// publicRoots returns the CAs that this host trusts. AWS's tools take a bundle in
// place of their own for all services, and those that the cloud lacks are AWS's.
func publicRoots() []byte {
	for _, name := range []string{
		"/etc/ssl/certs/ca-certificates.crt", // Debian, Arch, Gentoo
		"/etc/pki/tls/certs/ca-bundle.crt",   // Fedora, RHEL
		"/etc/ssl/ca-bundle.pem",             // SUSE
		"/etc/ssl/cert.pem",                  // Alpine
	} {
		if b, err := os.ReadFile(name); err == nil {
			return append(b, '\n')
		}
	}
	return nil
}
