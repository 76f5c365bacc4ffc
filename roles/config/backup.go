package config

import "time"

// FullBackup is the schedule of a front end's full backups.
type FullBackup struct {
	To    string        // a directory or s3://BUCKET/PREFIX; "" schedules none
	Every time.Duration // the last full backup is overdue after twice this, whoever made it
	Keep  string        // see backup.ParsePolicy

	Tenants bool // may restore their volumes and instances from To

	Settings []string // see backup.Options
}

// ForTenants returns the target from which tenants may restore, or "".
func (b FullBackup) ForTenants() string {
	if b.Tenants {
		return b.To
	}
	return ""
}
