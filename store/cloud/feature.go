package cloud

import "strings"

// Features is a set of things that an instance may need and that not every node can do, because of its hypervisor, its
// packages or its release. Nodes that predate a feature do not report it, and so get no instance that needs it.
type Features uint32

// The values are stored, and sent between hosts.
const (
	FeatureTPM Features = 1 << iota
	FeatureSecureBoot
	FeatureHibernation
	FeatureAWSNames // all nodes need it once a VPC uses it
	FeatureHardware // see Instance.HasSpecialHardware
	FeatureNested
	FeatureServiceGuests
)

// featureNames are in the order of the constants.
var featureNames = []string{
	"TPM",
	"Secure Boot",
	"hibernation",
	"AWS's host names",
	"emulated devices (Windows, SATA or CD-ROM)",
	"nested virtualization",
	"service guests (Lambda)",
}

// AllFeatures returns those that this release knows.
func AllFeatures() Features { return 1<<len(featureNames) - 1 }

// If returns f if on is true, and otherwise the empty set.
func (f Features) If(on bool) Features {
	if on {
		return f
	}
	return 0
}

func (f Features) String() string {
	var names []string
	for bit, name := range featureNames {
		if f&(1<<bit) != 0 {
			names = append(names, name)
		}
	}
	return strings.Join(names, " and ")
}

// Needs returns the features that the instance's node must have.
func (i *Instance) Needs() Features {
	return FeatureTPM.If(i.TPM) |
		FeatureHibernation.If(i.Hibernation.Configured) |
		FeatureHardware.If(i.HasSpecialHardware()) |
		FeatureNested.If(i.Nested()) |
		FeatureServiceGuests.If(i.Service != nil) |
		FeatureSecureBoot.If(i.SecureBoot)
}
