package model

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net"
	"net/http"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// Everything that scripts could rely on in a release is still there. testdata/released/COMMIT.txt lists its commands,
// flags, environment variables, JSON fields, metrics and admin routes, as its own binary showed them.
func TestReleasedInterface(t *testing.T) {
	t.Parallel()
	if *updateReleased {
		for _, r := range releases {
			t.Run(r.commit, func(t *testing.T) { recordInterface(t, r) })
		}
	}
	c := newCloud(t)
	c.front.args = append(c.front.args, "--sim-pool", "network")
	c.bootWithTokenArgument(true)
	has := c.observeInterface()
	for _, r := range releases {
		text, err := os.ReadFile("testdata/released/" + r.commit + ".txt")
		c.must(err)
		for _, line := range strings.Split(strings.TrimSpace(string(text)), "\n") {
			if route, ok := strings.CutPrefix(line, "route "); !has[line] && !(ok && c.serves(route)) {
				t.Errorf("%s had, and this version lacks: %s", r.commit, line)
			}
		}
	}
}

func recordInterface(t *testing.T, r release) {
	c := newCloud(t)
	c.binary = releasedBinary(t, r)
	c.bootWithTokenArgument(r.localDisks)
	has := c.observeInterface()
	source := c.run("git", "-C", "../..", "grep", "-h", "mux.Handle", r.commit, "--", "api/admin")
	for _, m := range regexp.MustCompile(`"([A-Z]+ /[^"]*)"`).FindAllStringSubmatch(source, -1) {
		if c.serves(m[1]) {
			has["route "+m[1]] = true
		}
	}
	text := strings.Join(slices.Sorted(maps.Keys(has)), "\n") + "\n"
	c.must(os.WriteFile("testdata/released/"+r.commit+".txt", []byte(text), 0o644))
}

// observeInterface returns what the cloud's binary offers, one fact per key.
func (c *cloud) observeInterface() map[string]bool {
	has := map[string]bool{}
	c.observeHelp(has)
	conf, _ := c.try("print", "conf")
	for _, name := range regexp.MustCompile(`EUCAD_[A-Z0-9_]+`).FindAllString(conf+c.eucad("--help"), -1) {
		has["variable "+name] = true
	}
	for _, m := range regexp.MustCompile(`export (\w+)=`).FindAllStringSubmatch(c.eucad("credentials", "--env"), -1) {
		has["exported "+m[1]] = true
	}

	image, _ := c.importImage("imported", patternDisk(seedImage))
	instance, _ := c.admin.launch(image)
	c.await("the head is a member", func() error {
		if out := c.eucad("members"); !strings.Contains(out, "cluster") {
			return fmt.Errorf("the members are %s", out)
		}
		return nil
	})
	words := strings.NewReplacer("INSTANCE", instance, "FILE", c.path("disk.raw"), "ZONE", zone)
	for _, command := range []string{"account create carol", "account list", "account key create carol",
		"account key list carol", "account limits carol", "account suspend carol", "account resume carol",
		"account delete carol", "audit", "check", "credentials", "doctor --libvirt /dev/null", "events", "explain INSTANCE",
		"image import --name second FILE", "instances", "members", "node list", "node room", "node cordon head",
		"node uncordon head", "node drain head", "orphan list", "tasks", "token create --zone ZONE", "token list", "top",
		"usage", "instance stop INSTANCE", "image list", "ca list", "deletions status",
		"replay --quiet --generate --vms 5 --seed 1 --seed 2",
	} {
		name := regexp.MustCompile(` (--.*|carol|head|INSTANCE)$`).ReplaceAllString(command, "")
		if !has["flag "+name+" --json"] || name == "replay" && !has["flag replay --generate"] {
			continue
		}
		out := c.eucad(strings.Fields(words.Replace(command) + " --json")...)
		for values := json.NewDecoder(strings.NewReader(out)); values.More(); {
			var value any
			c.must(values.Decode(&value))
			observeJSON(has, "json "+name+" ", value)
		}
	}
	metrics, _ := c.try("metrics")
	for _, m := range regexp.MustCompile(`(?m)^# TYPE (eucad\S+ \S+)`).FindAllStringSubmatch(metrics, -1) {
		has["metric "+m[1]] = true
	}
	return has
}

var (
	helpFlag     = regexp.MustCompile(`(?m)^ {3,5}(--[a-z0-9-]+)(?:(?: \S+)?, (--[a-z0-9-]+))?`) // and its alias
	helpCommand  = regexp.MustCompile(`(?m)^ {3,5}([a-z][a-z-]*(?:, [a-z-]+)*)`)
	helpCommands = regexp.MustCompile(`(?s)\nCOMMANDS:\n(.*?)\n\n[A-Z]`)
)

// observeHelp adds the flags of a command, and all commands below it.
func (c *cloud) observeHelp(has map[string]bool, command ...string) {
	help := c.eucad(append(slices.Clone(command), "--help")...)
	_, options, _ := strings.Cut(help, "OPTIONS:")
	for _, m := range helpFlag.FindAllStringSubmatch(options, -1) {
		for _, name := range m[1:] {
			if name != "" && name != "--help" {
				has["flag "+strings.Join(append(slices.Clone(command), name), " ")] = true
			}
		}
	}
	if m := helpCommands.FindStringSubmatch(help); m != nil {
		for _, entry := range helpCommand.FindAllStringSubmatch(m[1], -1) {
			for name := range strings.SplitSeq(entry[1], ", ") {
				below := append(slices.Clone(command), name)
				has["command "+strings.Join(below, " ")] = true
				c.observeHelp(has, below...)
			}
		}
	}
}

// observeJSON adds the path and type of each value. Null has no type to keep.
func observeJSON(has map[string]bool, path string, value any) {
	switch v := value.(type) {
	case map[string]any:
		for key, member := range v {
			observeJSON(has, path+"."+key, member)
		}
	case []any:
		has[path+"[]"] = true
		for _, element := range v {
			observeJSON(has, path+"[]", element)
		}
	case string:
		has[path+" string"] = true
	case float64:
		has[path+" number"] = true
	case bool:
		has[path+" boolean"] = true
	}
}

// serves reports whether the admin API has a route, such as "GET /nodes/{name}/drain", without calling it.
func (c *cloud) serves(route string) bool {
	method, path, _ := strings.Cut(route, " ")
	if route == "DELETE /orphans/{id}" { // only hosts with guests have it
		return allows(c, c.head, method, path)
	}
	return allows(c, c.front, method, path)
}

func allows(c *cloud, p *process, method, path string) bool {
	socket := &http.Transport{DisableKeepAlives: true}
	socket.DialContext = func(context.Context, string, string) (net.Conn, error) {
		return net.Dial("unix", p.dir+"/eucad.sock")
	}
	r, err := http.NewRequest(http.MethodOptions, "http://eucad"+path, nil)
	c.must(err)
	resp, err := socket.RoundTrip(r)
	c.must(err)
	defer resp.Body.Close()
	return strings.Contains(resp.Header.Get("Allow"), method)
}
