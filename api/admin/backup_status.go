package admin

import "time"

// A FullBackup is a backup from which the whole cloud can be restored.
type FullBackup struct {
	Made    time.Time `json:"made,omitzero"` // when it began
	Path    string    `json:"path,omitempty"`
	Volumes bool      `json:"volumes,omitempty"` // it was made without --skip-volumes

	KeyCopied bool `json:"key_copied,omitempty"` // the operator had confirmed a copy of its key

	Damage  string `json:"damage,omitempty"`  // what its latest verification found
	Missing bool   `json:"missing,omitempty"` // from the target of scheduled backups
}

// Problem says why the backup cannot be restored, or returns "".
func (b FullBackup) Problem() string {
	switch {
	case b.Missing:
		return "is missing from its target"
	case b.Damage != "":
		return "is damaged: " + b.Damage
	}
	return ""
}

// A BackupVerdict is the result of verifying a backup.
type BackupVerdict struct {
	Path   string `json:"path"`
	Damage string `json:"damage,omitempty"` // "" if it is intact
}

// A LastBackup is the newest backup from which the whole cloud can be restored. Made is zero if there is none.
type LastBackup struct {
	FullBackup
	Automatic bool `json:"automatic"` // the front end makes full backups by itself
	Overdue   bool `json:"overdue"`

	KeyAdvice string `json:"key_advice,omitempty"` // set until the operator confirms a copy of its key
}

// Advice tells an operator how to get a recent full backup.
func (b LastBackup) Advice() string {
	const command = "eucad backup --to TARGET on the front end"
	if b.Automatic {
		return "wait for the scheduled backup unless eucad doctor reports that it fails, or run " + command
	}
	return "schedule full backups with --full-backup-to, or run " + command
}

// Finding returns the line of eucad doctor. Without a schedule it only warns, so that a new cloud passes.
func (b LastBackup) Finding() Finding {
	f := b.verdict()
	f.Key = keyBackup
	return f
}

func (b LastBackup) verdict() Finding {
	made := b.Made.UTC().Format(time.RFC3339) + " (" + b.Path + ")"
	switch {
	case b.Path == "": // also if an earlier release answers, which reports its hourly backup
		return Finding{OK: true, Note: true, What: "there is no full backup yet", Fix: b.Advice()}
	case b.Problem() != "":
		return Finding{What: "the last full backup, from " + made + ", " + b.Problem(), Fix: b.Advice()}
	case b.Overdue:
		return Finding{OK: !b.Automatic, Note: !b.Automatic, Fix: b.Advice(),
			What: "there is no recent full backup; the last is dated " + made}
	case b.KeyAdvice != "":
		return Finding{OK: !b.Automatic, Note: !b.Automatic, Fix: b.KeyAdvice,
			What: "the last full backup is from " + made + ", but its key may exist only on the front end"}
	}
	return Finding{OK: true, What: "the last full backup is from " + made}
}
