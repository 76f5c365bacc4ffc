package linux

// Up to 0.11.0, eucad could set the global forwarding sysctls to 1. Turning them off would interrupt guests, and cut
// off a Docker or libvirt that has started since. So a Fabric inherits them: until they change or the host reboots, it
// guards them as under RoutingOff.

// Families is a set of IP versions.
type Families struct{ IPv4, IPv6 bool }

// inherit records the global forwarding of these families as eucad's, where it is on. Remove leaves it on, because its
// earlier value is unknown.
func (j *sysctlJournal) inherit(f Families) error {
	now, err := j.host.ReadSysctls(globalIPv4, globalIPv6)
	for name, unrecorded := range map[string]bool{globalIPv4: f.IPv4, globalIPv6: f.IPv6} {
		if !unrecorded || now[name] != "1" {
			delete(now, name)
		}
	}
	j.record(now, func(string) string { return "1" })
	return err
}

func (j *sysctlJournal) inherits(name string, now map[string]string) bool {
	return j.Changes[name].To == "1" && now[name] == "1"
}

func (j *sysctlJournal) inherited(now map[string]string) Families {
	return Families{IPv4: j.inherits(globalIPv4, now), IPv6: j.inherits(globalIPv6, now)}
}

// disinherit forgets forwarding that has been turned off, so that whoever turns it on again gets it.
func (j *sysctlJournal) disinherit(now map[string]string) {
	for _, name := range []string{globalIPv4, globalIPv6} {
		if _, known := j.Changes[name]; known && now[name] != "1" {
			delete(j.Changes, name)
			j.save()
		}
	}
}
