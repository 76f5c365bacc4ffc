package cloud

// A DiskKey is the data key of an encrypted volume or snapshot, as it is stored. Equal data keys can have
// different wrappings.
type DiskKey struct {
	Wrapped []byte // nil if the disk is not encrypted
	KMSKey  string // the ARN of the KMS key that wraps it; "" if the store's key does

	// ByAlias marks a disk whose key an earlier release has reported by the ARN of alias/aws/ebs. That must not change:
	// Terraform would replace the disk. Only a migration sets it.
	ByAlias bool
}

// DiskKey returns the volume's data key.
func (v *Volume) DiskKey() DiskKey { return DiskKey{v.Key, v.KMSKey, v.KeyByAlias} }

// DiskKey returns the snapshot's data key.
func (s *Snapshot) DiskKey() DiskKey { return DiskKey{s.Key, s.KMSKey, s.KeyByAlias} }

// An Encryption says how a new volume or snapshot is encrypted.
type Encryption struct {
	Enabled bool
	KMSKey  string // as in DiskKey
}
