package linux

import (
	"encoding/json"
	"errors"
	"io/fs"
	"log/slog"
	"maps"
	"os"
	"path"
	"slices"

	"eucad/net/link"
	"eucad/store/base/file"
)

// A sysctlJournal changes the sysctls of the host's own devices, and saves their earlier values for Remove. It is valid
// for one boot, like the sysctls, so a copy of the state directory changes nothing on another host.
//
// Errors of its file are only logged: a full disk must not take the network from guests.
type sysctlJournal struct {
	Boot    string                  `json:"boot"`
	Changes map[string]sysctlChange `json:"changes"`

	host *link.NS
	file string // "": it is kept in memory
	log  *slog.Logger
}

type sysctlChange struct {
	From string `json:"from"`
	To   string `json:"to"`
}

func openSysctlJournal(host *link.NS, name string, log *slog.Logger) (*sysctlJournal, error) {
	boot, err := os.ReadFile("/proc/sys/kernel/random/boot_id")
	if err != nil {
		return nil, err
	}
	j := &sysctlJournal{host: host, file: name, log: log}
	saved, err := os.ReadFile(name)
	if err == nil {
		err = json.Unmarshal(saved, j)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		log.Warn("cannot read the host's earlier sysctls; eucad purge will not restore them", "file", name, "err", err)
	}
	if j.Boot != string(boot) || j.Changes == nil {
		j.Boot, j.Changes = string(boot), map[string]sysctlChange{}
	}
	return j, nil
}

// set changes those of the sysctls that exist.
func (j *sysctlJournal) set(values map[string]string) error {
	now, err := j.host.ReadSysctls(slices.Collect(maps.Keys(values))...)
	if err != nil {
		return err
	}
	j.record(now, func(name string) string { return values[name] })
	return j.host.SysctlExisting(values)
}

// expect records sysctls that the kernel will set to a value, as the side effect of another change.
func (j *sysctlJournal) expect(pattern, value string) error {
	now, err := j.host.ReadSysctls(pattern)
	j.record(now, func(string) string { return value })
	return err
}

func (j *sysctlJournal) record(now map[string]string, next func(name string) string) {
	before := maps.Clone(j.Changes)
	for name, value := range now {
		if _, known := j.Changes[name]; !known || value != next(name) {
			j.Changes[name] = sysctlChange{From: value, To: next(name)}
		}
	}
	if !maps.Equal(before, j.Changes) {
		j.save()
	}
}

func (j *sysctlJournal) save() {
	if j.file == "" {
		return
	}
	data, err := json.Marshal(j)
	if err == nil {
		err = file.Write(j.file, data)
	}
	if err != nil {
		j.log.Warn("cannot save the host's earlier sysctls; eucad purge may not restore them", "err", err)
	}
}

// undo restores the matching sysctls, except those that another program has changed since.
func (j *sysctlJournal) undo(patterns ...string) error {
	now, err := j.host.ReadSysctls(patterns...)
	if err != nil {
		return err
	}
	earlier := map[string]string{}
	for name, value := range now {
		change, known := j.Changes[name]
		if !known { // a newer device has inherited the changed default
			change = j.Changes[path.Join(name, "../../default", path.Base(name))]
		}
		if value == change.To && value != change.From {
			earlier[name] = change.From
		}
	}
	return j.host.SysctlExisting(earlier)
}
