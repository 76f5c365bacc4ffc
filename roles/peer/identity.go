package peer

import (
	"fmt"
	"strings"
)

// A Role is what a host does in the cloud.
type Role string

// The roles of hosts. Cluster is the head of a zone.
const (
	FrontEnd Role = "frontend"
	Cluster  Role = "cluster"
	Node     Role = "node"
)

// An Identity is who a host is: what its certificate states and what others
// expect of it. A front end has no zone.
type Identity struct {
	Role Role
	Name string
	Zone string
}

// Scheme is what the text of every identity begins with.
const Scheme = "eucad://"

// maxName is what a DNS label and Linux' host name have; gossip's metadata is tight.
const maxName = 63

// String returns the identity as eucad://role/zone/name, as it stands in
// certificates.
func (i Identity) String() string {
	return Scheme + string(i.Role) + "/" + i.Zone + "/" + i.Name
}

// Matches reports whether a host is the one that i asks for. Without a Name, i asks for any of its role and zone.
func (i Identity) Matches(host Identity) bool {
	return i.Role == host.Role && i.Zone == host.Zone && (i.Name == "" || i.Name == host.Name)
}

// ParseIdentity is the reverse of String. It takes nothing that String would
// write differently.
func ParseIdentity(s string) (Identity, error) {
	rest, ok := strings.CutPrefix(s, Scheme)
	parts := strings.Split(rest, "/")
	if !ok || len(parts) != 3 {
		return Identity{}, fmt.Errorf("%.100q is not %srole/zone/name", s, Scheme)
	}
	i := Identity{Role: Role(parts[0]), Zone: parts[1], Name: parts[2]}
	return i, i.Check()
}

// Check says what is wrong with the identity.
func (i Identity) Check() error {
	switch i.Role {
	case FrontEnd:
		if i.Zone != "" {
			return fmt.Errorf("a front end has no zone, not %.100q", i.Zone)
		}
	case Cluster, Node:
		if !validName(i.Zone) {
			return fmt.Errorf("%.100q is not a valid zone name: use up to %d letters, digits, dots and dashes", i.Zone, maxName)
		}
	default:
		return fmt.Errorf("the role must be %s, %s or %s, not %.100q", FrontEnd, Cluster, Node, i.Role)
	}
	if !validName(i.Name) {
		return fmt.Errorf("%.100q is not a valid host name: use up to %d letters, digits, dots and dashes", i.Name, maxName)
	}
	return nil
}

// validName is strict, for names stand in URLs, paths and certificates. They
// begin and end with a letter or digit, so none is "..".
func validName(s string) bool {
	if s == "" || len(s) > maxName {
		return false
	}
	for i, c := range []byte(s) {
		switch {
		case 'a' <= c && c <= 'z', 'A' <= c && c <= 'Z', '0' <= c && c <= '9':
		case (c == '-' || c == '.') && i > 0 && i < len(s)-1:
		default:
			return false
		}
	}
	return true
}

// MarshalText writes the identity as String does.
func (i Identity) MarshalText() ([]byte, error) { return []byte(i.String()), nil }

// UnmarshalText reads what MarshalText wrote.
func (i *Identity) UnmarshalText(b []byte) (err error) {
	*i, err = ParseIdentity(string(b))
	return err
}
