package pgtest

import (
	"context"
	"fmt"
	"testing"

	"eucad/store/sql/postgres"
)

// FillDisk makes every change to the store and the object index fail as on a full disk, until free is called.
// Both lock all tables, so call them while no transaction runs, or they may deadlock with it.
func FillDisk(t testing.TB, db *postgres.Database) (free func()) {
	t.Helper()
	run := func(script string) {
		c, err := db.Connect(context.Background(), "public")
		must(t, err)
		defer c.Close()
		must(t, c.Script(script))
	}
	run(fmt.Sprintf(`
		CREATE FUNCTION public.full_disk() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
			RAISE 'No space left on device' USING ERRCODE = 'disk_full';
		END $$;
		DO $$ DECLARE t record; BEGIN
			FOR t IN SELECT schemaname, tablename FROM pg_tables WHERE schemaname IN ('%s', '%s') LOOP
				EXECUTE format('CREATE TRIGGER full_disk BEFORE INSERT OR UPDATE OR DELETE ON %%I.%%I '
					'FOR EACH ROW EXECUTE FUNCTION public.full_disk()', t.schemaname, t.tablename);
			END LOOP;
		END $$`, postgres.Store, postgres.Objects))
	return func() { run(`DROP FUNCTION public.full_disk CASCADE`) }
}
