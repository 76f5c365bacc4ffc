package admin

import (
	"cmp"
	"os"
	"path/filepath"
	"regexp"
)

const (
	defaultDir  = "/var/lib/eucad"
	serviceConf = "/etc/eucad/eucad.conf"
)

var dirSetting = regexp.MustCompile(`(?m)^EUCAD_DIR=["']?([^"'\n]*)`)

// StartAdvice says how to start the eucad of a state directory with the settings that it had.
func StartAdvice(dir string) string { return startAdvice(filepath.Clean(dir), serviceConf) }

// IsTrial reports whether scripts/up has created the cloud in a state directory.
func IsTrial(dir string) bool { return hasFile(dir, "up.env") || hasFile(dir, "first-key.pem") }

func hasFile(dir, name string) bool {
	_, err := os.Stat(filepath.Join(dir, name))
	return err == nil
}

func startAdvice(dir, confFile string) string {
	has := func(name string) bool { return hasFile(dir, name) }
	conf, _ := os.ReadFile(confFile) // only the package has one
	serviceDir := defaultDir
	if m := dirSetting.FindSubmatch(conf); m != nil {
		serviceDir = filepath.Clean(cmp.Or(string(m[1]), defaultDir))
	}
	service, trial := conf != nil && dir == serviceDir, IsTrial(dir)
	used := has("name") || has("eucad.db.key")
	switch {
	case trial && dir == defaultDir:
		return "start it with: scripts/up --restart"
	case trial:
		return "start it with: EUCAD_DIR=" + dir + " scripts/up --restart"
	case has("simulator"):
		return "start it with: eucad sim --dir " + dir
	case service && used:
		return "start it with: systemctl start eucad"
	case service:
		return "create a cloud with: eucad setup --region us-east-1"
	case used:
		return "start it with the same options as before"
	}
	return "name its state directory with --dir, or create a cloud with: eucad --role all --region us-east-1 --dir " + dir
}
