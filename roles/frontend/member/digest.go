package member

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"maps"
	"net/netip"
	"path/filepath"
	"slices"
	"strings"

	"eucad/roles/config"
	"eucad/store/base/file"
	"eucad/store/base/textfile"
	"eucad/store/cloud/place"
)

const (
	digestSetting = "front-end-settings" // the row that has the cloud's digest
	changeFile    = "change-settings"    // in the state directory; see AllowChange
	filePrefix    = "a file with SHA-256 "
)

// A digest has the settings on which all front ends must agree, by the names of their flags. A file is represented
// by a hash of its text, so that its path may differ.
type digest map[string]string

// reloaded are the flags whose files take effect without a restart.
var reloaded = []string{"policy", "prices", "sla"}

func digestOf(c config.Config) (digest, error) {
	prefix := func(p netip.Prefix) string {
		if !p.IsValid() {
			return "none"
		}
		return p.String()
	}
	d := digest{
		"region": c.Region, "domain": c.Domain, "endpoint": strings.TrimSuffix(c.Endpoint, "/"),
		"public-range": prefix(c.PublicRange), "ipv6-range": prefix(c.IPv6Range),
		"objects": strings.TrimSuffix(c.Objects, "/"), "policy": c.Policy,
		"cpu-overcommit": fmt.Sprint(c.Overcommit.CPU), "memory-overcommit": fmt.Sprint(c.Overcommit.Memory),
		"disk-overcommit": fmt.Sprint(c.Overcommit.Disk), "usage-days": fmt.Sprint(c.KeepUsage.Hours() / 24),
		"unencrypted-buckets": fmt.Sprint(c.PlainBuckets),
	}
	if !c.Defaulted.AWSNames { // otherwise the store's stays
		d["aws-names"] = c.AWSNames
	}
	files := map[string]string{"types": c.TypesFile, "prices": c.Prices, "sla": c.SLA}
	if place.IsScript(c.Policy) {
		files["policy"] = c.Policy
	}
	for flag, path := range files {
		if d[flag] = ""; path == "" {
			continue
		}
		f, err := textfile.ReadRegular(path)
		if err != nil {
			return nil, fmt.Errorf("--%s: %w", flag, err)
		}
		sum := sha256.Sum256([]byte(f.Text))
		d[flag] = fmt.Sprintf("%s%x", filePrefix, sum[:8])
	}
	return d, nil
}

// String returns the digest as the store has it.
func (d digest) String() string {
	b, _ := json.Marshal(d) // a map of strings
	return string(b)
}

// differences describes each setting that is not the cloud's. Another version of eucad may know other settings,
// which are not compared.
func (d digest) differences(cloud digest) (all []string) {
	show := func(value string) string {
		if value == "" {
			return "not set"
		}
		return value
	}
	for _, flag := range slices.Sorted(maps.Keys(d)) {
		if want, known := cloud[flag]; known && want != d[flag] {
			all = append(all, fmt.Sprintf("--%s is %s here, but %s in the cloud", flag, show(d[flag]), show(want)))
		}
	}
	return all
}

// strictDifferences is differences without the files that were edited while the cloud ran. Such a file cannot change
// on all hosts at once.
func (d digest) strictDifferences(cloud digest) []string {
	strict := maps.Clone(d)
	maps.DeleteFunc(strict, func(flag, value string) bool {
		return slices.Contains(reloaded, flag) && strings.HasPrefix(value, filePrefix) &&
			strings.HasPrefix(cloud[flag], filePrefix)
	})
	return strict.differences(cloud)
}

// AllowChange makes the settings with which the front end in dir next starts those of its cloud.
func AllowChange(dir string) error {
	if !exists(dir, storeKeyFile) {
		return fmt.Errorf("%s is not the state directory of a front end; run the command on a front end", dir)
	}
	return file.Write(filepath.Join(dir, changeFile), nil)
}
