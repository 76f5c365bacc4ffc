package config

import "time"

// FullBackup is the schedule of a front end's full backups.
type FullBackup struct {
	To    string        // a directory or s3://BUCKET/PREFIX; "" schedules none
	Every time.Duration // the last full backup is overdue after twice this, whoever made it
	Keep  string        // see backup.ParsePolicy

	Settings []string // see backup.Options
}
