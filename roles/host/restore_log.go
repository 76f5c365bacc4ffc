package host

import (
	"time"

	"eucad/store/backup"
	"eucad/store/backup/redo"
)

// log says up to when the continuous log has restored the records, and which data is older than they are.
func (r *report) log(l *backup.Logged) {
	if l == nil {
		return
	}
	r.replayed("records", l.Store)
	if !l.Index.Time.IsZero() {
		r.replayed("buckets and objects", l.Index)
	}
	for _, o := range l.LostObjects {
		if o.Older.IsZero() {
			r.say("MISSING: s3://%s/%s is newer than the backup.", o.Bucket, o.Name)
		} else {
			r.say("MISSING: s3://%s/%s is newer than the backup; it has its version of %s.", o.Bucket, o.Name,
				o.Older.Format(time.RFC3339))
		}
	}
}

func (r *report) replayed(what string, done redo.Replayed) {
	r.say("The %s are as of %s, from the continuous log.", what, done.Time.Format(time.RFC3339))
	if done.Short != nil {
		r.say("Warning: the log of the %s ends early, and about %v of changes are lost: %v.", what,
			max(done.Until.Sub(done.Time), 0).Round(time.Second), done.Short)
	} else if done.Torn {
		r.say("Note: the last piece of that log is incomplete, as after a crash, and was left out.")
	}
}
