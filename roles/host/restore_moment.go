package host

import (
	"time"

	"eucad/store"
	"eucad/store/backup"
	"eucad/store/backup/redo"
)

// moment says of when the records are.
func (r *report) moment(done backup.Restored) {
	if done.Damage != nil {
		r.say("The current store is damaged: %v.", done.Damage)
	}
	switch {
	case done.Records == store.CurrentRecords:
		r.say("The store is intact and current, so its records stay as they are.")
	case done.Log != nil:
		r.replayed("records", done.Log.Store)
		if done.Records == store.LoggedRecords {
			r.say("Check that the cloud stopped within a minute or so of that time. If it ran on, the log lacks its " +
				"end, and later revocations and suspensions are undone.")
		}
	default:
		r.say("The records are the backup's, as of %s.", done.Store.Moment.Format(time.RFC3339))
	}
}

// lostObjects names the objects whose content is older than their records were.
func (r *report) lostObjects(done backup.Restored) {
	if done.Index == backup.IndexLogged {
		r.replayed("buckets and objects", done.LoggedIndex)
	}
	for _, o := range done.LostObjects {
		if o.Older.IsZero() {
			r.say("MISSING: s3://%s/%s is newer than the backup, and is gone.", o.Bucket, o.Name)
		} else {
			r.say("MISSING: s3://%s/%s is newer than the backup; it has its version of %s.", o.Bucket, o.Name,
				o.Older.Format(time.RFC3339))
		}
	}
}

func (r *report) holds(done store.RestoreReport) {
	if len(done.Held) == 0 {
		return
	}
	if done.Blind {
		r.list("Nothing shows which accounts have made later changes, so all are held", done.Held)
	} else {
		r.list("These accounts have made later changes, and are held", done.Held)
	}
	r.say("Their credentials, sharing and automation stop, and their guests keep running. After the start, " +
		"eucad restore --confirm shows the undone calls, and lifts the holds.")
}

func (r *report) replayed(what string, done redo.Replayed) {
	r.say("The %s are as of %s, from the continuous log.", what, done.Time.Format(time.RFC3339))
	if lost := done.Until.Sub(done.Time).Round(time.Second); done.Short != nil && lost >= 0 {
		r.say("Warning: the log of the %s ends early, and about %v of changes are lost: %v.", what, lost, done.Short)
	} else if done.Short != nil {
		r.say("Warning: the log of the %s ends early, and any later changes are lost: %v.", what, done.Short)
	} else if done.Torn {
		r.say("Note: the last piece of that log is incomplete, as after a crash, and was left out.")
	}
}
