// Command genprofile writes scripts/package.d/cpu.pprof, with which scripts/package builds releases by profile-guided
// optimization. It profiles the launches and calls of BenchmarkRelease, and a replay. Run it in the repository's root,
// before a release and after large changes:
//
//	go run ./scripts/genprofile
//
// It needs what the benchmark needs, and takes about two minutes. An old profile is safe, and only gains less.
package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"log"
	"os"
	"os/exec"
	"path/filepath"

	"github.com/google/pprof/profile"
)

const output = "scripts/package.d/cpu.pprof"

// hook is added to eucad's main package. It writes short profiles, because the benchmark kills its servers.
const hook = `package main

import (
	"bytes"
	"fmt"
	"os"
	"runtime/pprof"
	"time"
)

func init() {
	go func() {
		for {
			var b bytes.Buffer
			pprof.StartCPUProfile(&b)
			time.Sleep(3 * time.Second)
			pprof.StopCPUProfile()
			name := fmt.Sprint(%q, "/", os.Getpid(), "-", time.Now().Unix())
			os.WriteFile(name, b.Bytes(), 0o600)
			os.Rename(name, name+".pprof")
		}
	}()
}
`

func main() {
	dir, err := os.MkdirTemp("", "eucad-profile-")
	if err == nil {
		err = errors.Join(generate(dir), os.RemoveAll(dir))
	}
	if err != nil {
		log.Fatal(err)
	}
}

func generate(dir string) error {
	binary := filepath.Join(dir, "eucad")
	source, overlay := filepath.Join(dir, "hook.go"), filepath.Join(dir, "overlay.json")
	replace, _ := json.Marshal(map[string]any{"Replace": map[string]string{"hook.go": source}}) // of strings
	err := errors.Join(os.WriteFile(source, fmt.Appendf(nil, hook, dir), 0o600), os.WriteFile(overlay, replace, 0o600))
	if err != nil {
		return err
	}
	for _, args := range [][]string{
		{"go", "build", "-overlay", overlay, "-o", binary, "."},
		{"go", "test", "./scripts/model", "-run", "^$", "-benchtime", "20x", "-timeout", "1h",
			"-bench", "BenchmarkRelease(Calls|Launches)"},
		{binary, "replay", "--generate", "--vms", "5000", "--per-hour", "2000", "--spot", "0.2"},
	} {
		cmd := exec.Command(args[0], args[1:]...)
		cmd.Stdout, cmd.Stderr = os.Stderr, os.Stderr
		cmd.Env = append(os.Environ(), "EUCAD_BINARY="+binary, "EUCAD_BINARY_ef88efab="+binary) // on both sides
		if err := cmd.Run(); err != nil {
			return fmt.Errorf("%s: %w", cmd, err)
		}
	}
	merged, err := merge(dir)
	if err != nil {
		return err
	}
	f, err := os.Create(output)
	if err != nil {
		return err
	}
	return errors.Join(merged.Write(f), f.Close())
}

// merge returns the sum of the profiles in dir.
func merge(dir string) (*profile.Profile, error) {
	names, _ := filepath.Glob(filepath.Join(dir, "*.pprof")) // the pattern is valid
	var all []*profile.Profile
	for _, name := range names {
		data, err := os.ReadFile(name)
		if err != nil {
			return nil, err
		}
		p, err := profile.ParseData(data)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", name, err)
		}
		trim(p)
		all = append(all, p)
	}
	return profile.Merge(all)
}

// trim keeps what the compiler reads: the two innermost frames of each sample, with their functions and lines.
func trim(p *profile.Profile) {
	for _, s := range p.Sample {
		s.Location, s.Label = s.Location[:min(len(s.Location), 2)], nil
	}
	for _, l := range p.Location {
		l.Address, l.Mapping = 0, nil
	}
	for _, f := range p.Function {
		f.Filename, f.SystemName = "", ""
	}
	p.Mapping = nil
}
