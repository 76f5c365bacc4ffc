package hyper

// A Setup is what a guest with systemd installs by itself when it boots; see package guestsetup. Xen cannot deliver it.
type Setup struct {
	CA          string   // certificates to trust, in PEM
	VolumeNames []string // "vol-0123456789abcdef0 sdf"
}
