package host

import (
	"eucad/hyper"
	"eucad/store/cloud"
)

// features returns what this release can do with the host's hypervisor.
func features(has hyper.Host) cloud.Features {
	return cloud.FeatureTPM.If(has.TPM) |
		cloud.FeatureAWSNames |
		cloud.FeatureNested.If(has.Nested) |
		cloud.FeatureHibernation.If(has.Kind != cloud.Xen && has.Kind != cloud.XenPV) |
		cloud.FeatureHardware.If(has.Kind != cloud.Xen && has.Kind != cloud.XenPV) |
		cloud.FeatureServiceGuests.If(has.Kind != cloud.Xen && has.Kind != cloud.XenPV) |
		cloud.FeatureSecureBoot.If(has.SecureBoot)
}
