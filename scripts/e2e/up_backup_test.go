package e2e

import (
	"path/filepath"
	"regexp"
	"testing"

	"eucad/scripts/tier"
)

// The cloud of scripts/up returns from a backup with only --to, whether its guest has outlived the state directory or
// was purged with it.
func TestQuickStartBackup(t *testing.T) {
	tier.Require(t, tier.Install)
	t.Parallel()
	repo, err := filepath.Abs("../..")
	if err != nil {
		t.Fatal(err)
	}
	_, run := newCheckout(t, repo)
	login := regexp.MustCompile(`ssh .*root@\S+`).FindString(run("scripts/up"))
	const bootID = "cat /proc/sys/kernel/random/boot_id"
	for _, lose := range []string{`scripts/up --stop; rm -r "$EUCAD_DIR"`, "scripts/up --down"} {
		run(login + " '" + bootID + " >/note; sync; cat /note' >note")
		run("build/eucad backup --to backups >backup")
		run(lose + `; build/eucad restore "$(cat backup)"; scripts/up --restart; build/eucad restore --confirm --yes`)
		// A guest that still runs is restarted when it next reads its disk.
		run(`until timeout 60 bash -c "$(declare -f ssh)"'; "$@"' - ` + login + ` 'echo 3 >/proc/sys/vm/drop_caches
			cat /note && ! ` + bootID + ` | grep -qf /note' >restored; do sleep 1; done; cmp note restored`)
	}
	run("build/eucad check --deep; scripts/up --down")
}
