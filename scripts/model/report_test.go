package model

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/google/pprof/profile"

	"eucad/roles/peer"
)

// report returns the files of a new bundle, with its profiles decompressed.
func (c *cloud) report(args ...string) map[string]string {
	c.t.Helper()
	path := filepath.Join(c.t.TempDir(), "report.tar.gz")
	c.eucad(append([]string{"report", "--out", path}, args...)...)
	packed, err := os.ReadFile(path)
	c.must(err)
	unpacked, err := gzip.NewReader(bytes.NewReader(packed))
	c.must(err)
	files := map[string]string{}
	for archive := tar.NewReader(unpacked); ; {
		h, err := archive.Next()
		if err == io.EOF {
			c.t.Log(files["index.txt"])
			return files
		}
		c.must(err)
		var data bytes.Buffer
		if strings.HasSuffix(h.Name, ".pprof") {
			p, err := profile.Parse(archive)
			c.must(err)
			c.must(p.WriteUncompressed(&data))
		} else if _, err := data.ReadFrom(archive); err != nil ||
			filepath.Ext(h.Name) == ".json" && !json.Valid(data.Bytes()) {
			c.t.Errorf("%s is damaged: %v\n%s", h.Name, err, &data)
		}
		files[strings.TrimPrefix(h.Name, "eucad-report/")] = data.String()
	}
}

func (c *cloud) wantInReport(files map[string]string, name string, texts ...string) {
	c.t.Helper()
	for _, text := range texts {
		if !strings.Contains(files[name], text) {
			c.t.Errorf("%s lacks %q:\n%.2000q", name, text, files[name])
		}
	}
}

func (c *cloud) wantNoSecrets(files map[string]string, secrets []string) {
	c.t.Helper()
	for _, secret := range secrets {
		forms := []string{secret, url.QueryEscape(secret), hex.EncodeToString([]byte(secret))}
		for skip := range 3 {
			b := []byte(secret[skip:])
			b = b[:len(b)/3*3]
			forms = append(forms, base64.StdEncoding.EncodeToString(b), base64.URLEncoding.EncodeToString(b))
		}
		for name, text := range files {
			if at := slices.IndexFunc(forms, func(form string) bool { return strings.Contains(text, form) }); at >= 0 {
				c.t.Errorf("%s has the secret %q as %q", name, secret, forms[at])
			}
		}
	}
}

// bootWithSecrets returns the secrets that it has given to the cloud. As if eucad had logged them by mistake, the
// front end's log has all but the tenants'.
func (c *cloud) bootWithSecrets() (secrets []string) {
	secrets = []string{"database p&ss", "smtp-passphrase", "proxy-passphrase", "s3-passphrase"}
	c.must(os.MkdirAll(c.front.dir, 0o711))
	c.must(os.WriteFile(c.path("front/name"), []byte("front\n"), 0o600))
	c.must(os.WriteFile(c.path("smtp"), []byte(secrets[1]+"\n"), 0o600))
	c.front.env = []string{"PGPASSWORD=" + secrets[0], "HTTPS_PROXY=http://me:" + secrets[2] + "@127.0.0.1:1",
		"AWS_SECRET_ACCESS_KEY=" + secrets[3], "EUCAD_SMTP_PASSWORD_FILE=" + c.path("smtp")}
	c.front.args = append(c.front.args, "--log", "debug",
		"--smtp", "smtp://me@127.0.0.1:1", "--smtp-from", "a@example.org")
	a := c.boot().admin
	token := strings.TrimSpace(c.eucad("token", "create", "--zone", zone, "--reusable", "--name", "n1"))
	c.must(os.WriteFile(c.path("reusable"), []byte(token), 0o600))
	c.addNode(1, "--token", c.path("reusable"))
	meshKey := base64.StdEncoding.EncodeToString([]byte("simulated hosts have no mesh key"))
	c.must(os.WriteFile(c.path("head/mesh.key"), []byte(meshKey), 0o600))
	secrets = append(secrets, a.AccessKeyID, a.SecretAccessKey, token, meshKey)

	tlsKey, err := os.ReadFile(c.path("head/peer/host.key"))
	c.must(err)
	log := fmt.Sprintf("level=ERROR msg=mistake err=%q\n%[1]s", tlsKey)
	for _, s := range secrets {
		log += fmt.Sprintf("%q %[1]x %s\n", s, url.QueryEscape(s))
	}
	log += "Basic " + base64.StdEncoding.EncodeToString([]byte("me:"+secrets[2])) + "\nlevel=DEBUG tenant's secret\n"
	c.must(os.WriteFile(c.path("front/eucad.log"), []byte(log), 0o600))

	image, _ := c.importImage("any", disk{})
	a.launch(image, "UserData="+base64.StdEncoding.EncodeToString([]byte("tenant's user data")))
	a.secrets("CreateSecret", `"Name": "password", "SecretString": "tenant's secret"`)
	block, _ := pem.Decode(tlsKey)
	return append(secrets, "tenant's user data", "tenant's secret", string(block.Bytes[48:66]))
}

func TestReport(t *testing.T) {
	if rerunInNetworkNamespace(t) {
		return
	}
	c := newCloud(t)
	secrets := c.bootWithSecrets()
	c.addNode(2).stop(syscall.SIGKILL)

	files := c.report()
	for _, host := range []string{"front", "head", "n1"} { // the front end reaches n1 through the head
		for name, text := range map[string]string{"versions.txt": "Linux", "settings.txt": "EUCAD_ROLE=",
			"doctor.json": "eucad runs in " + c.path(host), "process.log": "level=", "nftables.txt": "nft list",
			"routes.txt": "127.0.0.1", "metrics.txt": "eucad_build", "cpu.pprof": "nanoseconds",
			"heap.pprof": "inuse_space", "goroutine.pprof": "eucad/roles.Run"} {
			c.wantInReport(files, "hosts/"+host+"/"+name, text)
		}
	}
	c.wantInReport(files, "index.txt", "hosts/n2: the relay cannot reach")
	c.wantInReport(files, "cloud/nodes.json", `"n2"`)
	c.wantInReport(files, "hosts/front/eucad.log", "msg=mistake")
	c.wantNoSecrets(files, secrets)
	c.wantInReport(c.report("--hosts", "n9"), "index.txt", "hosts/n9: the cloud has no such host")
	c.wantInReport(c.report("--timeout", "1ns"), "index.txt", "--timeout was reached")
	c.checkReportIsOnlyForOperator()

	c.front.stop(syscall.SIGKILL)
	for _, variable := range c.front.env { // a service has them in its configuration file
		name, value, _ := strings.Cut(variable, "=")
		t.Setenv(name, value)
	}
	files = c.report()
	c.wantInReport(files, "index.txt", "all other hosts: eucad is not running", "*.pprof")
	c.wantInReport(files, "hosts/front/eucad.log", "msg=mistake")
	c.wantInReport(files, "hosts/front/doctor.json", "eucad is not running")
	c.wantNoSecrets(files, secrets)

	out, _ := withRun(t.TempDir(), "sh", "-c", `mount -t tmpfs -o size=4k none /run && cd /run && echo >full &&
		"$0" report --dir "$1"; echo status $? $(ls -A)`, c.binary, c.front.dir).CombinedOutput()
	if !bytes.Contains(out, []byte("no space left")) || !bytes.HasSuffix(out, []byte("status 1 full\n")) {
		t.Errorf("on a full disk: %s", out)
	}
}

func (c *cloud) checkReportIsOnlyForOperator() {
	front := c.front.args[slices.Index(c.front.args, "--peer-listen")+1]
	version := strings.Fields(c.eucad("--version"))[2]
	for role, from := range map[string]string{"node": zone, "cluster": "other"} {
		creds, err := peer.Join(c.t.Context(), peer.JoinOptions{Address: front, Name: role, Dir: c.t.TempDir(),
			Version: version, Token: c.eucad("token", "create", "--role", role, "--zone", from)})
		c.must(err)
		for _, to := range []struct {
			role       peer.Role
			host, path string
		}{{peer.Cluster, ".2:", "/report"}, {peer.Cluster, ".2:", "/node/n1/report"}, {peer.Node, ".11:", "/report"}} {
			client := peer.NewClient(peer.ClientOptions{Address: strings.Replace(front, ".1:", to.host, 1),
				Peer: peer.Identity{Role: to.role, Zone: zone}, Credentials: creds, Version: version})
			if err := client.Call(c.t.Context(), "GET", to.path, nil, nil); peer.ErrorCode(err) != peer.WrongRole {
				c.t.Errorf("%s asks %v: %v", creds.Identity(), to, err)
			}
			client.Close()
		}
	}
	binary, err := os.ReadFile(c.binary)
	c.must(err)
	c.must(os.WriteFile(c.path("eucad"), binary, 0o755))
	cmd := exec.Command(c.path("eucad"), "report", "--dir", c.front.dir)
	cmd.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: 65534, Gid: 65534}}
	out, _ := cmd.CombinedOutput()
	socket, err := os.Stat(c.path("front/debug.sock"))
	if c.must(err); !bytes.Contains(out, []byte("run the command as root")) || socket.Mode().Perm() != 0o600 {
		c.t.Errorf("the socket has the mode %v, and another user gets: %s", socket.Mode(), out)
	}
}

func TestReportNamesOlderHost(t *testing.T) {
	const commit = "9ad16c91"
	old := releasedBinary(t, release{commit: commit})
	if rerunInNetworkNamespace(t, "EUCAD_BINARY_"+commit+"="+old) {
		return
	}
	c := newCloud(t)
	current := c.binary
	c.binary = old
	c.boot().binary = current
	c.crash(c.front)
	c.addNode(1, "--token", c.tokenFile("--zone", zone, "--reusable", "--name", "n1"))
	var files map[string]string
	c.await("gossip has told the head of n1", func() error {
		if files = c.report(); strings.Contains(files["index.txt"], "knows no node") {
			return errors.New(files["index.txt"])
		}
		return nil
	})
	c.wantInReport(files, "index.txt", "hosts/head: its eucad is too old", "collected  hosts/n1")
	c.wantInReport(c.report("--local", "--dir", c.head.dir), "hosts/head/metrics.txt", "eucad_build")
}
