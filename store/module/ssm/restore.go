package ssm

import (
	"cmp"
	"context"

	"eucad/store"
)

// abandonCommands ends the backup's unfinished commands. Any of them may have run since, and agents remember that for
// only 30 minutes.
func abandonCommands(ctx context.Context, r *store.Restoration) error {
	ids, err := r.Column(ctx, `SELECT id FROM ssm_command WHERE ended = 0 ORDER BY id`)
	if err != nil {
		return err
	}
	for _, id := range ids {
		run, err := OpenRun(ctx, r.Tx, id)
		if err != nil {
			return err
		}
		err = run.EachOpen(ctx, nil, func(v *Invocation) error {
			return run.End(ctx, v, Terminated, "The cloud was restored from a backup. The command may have run.")
		})
		if err = cmp.Or(err, run.Save(ctx)); err != nil {
			return err
		}
	}
	r.NoteList("These Run Command commands may have run after the backup, and are not sent again", ids)
	return nil
}

// skipAssociationRuns keeps associations from repeating a run that followed the backup.
func skipAssociationRuns(ctx context.Context, r *store.Restoration) error {
	all, err := Associations.All(ctx, r)
	for _, a := range all {
		a.Restored = r.Tx.Now()
		err = cmp.Or(err, Associations.Put(ctx, r.Tx, a))
	}
	return cmp.Or(err, r.Exec(ctx, `DELETE FROM ssm_association_target
		WHERE association_id NOT IN (SELECT body ->> 'ID' FROM ssm_association)`))
}

func endSessions(ctx context.Context, r *store.Restoration) error {
	all, err := ActiveSessions(ctx, r)
	for _, s := range all {
		err = cmp.Or(err, s.End(ctx, r.Tx, "The cloud was restored from a backup."))
	}
	return err
}
