package e2e

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"eucad/scripts/manual/doctest"
	"eucad/scripts/tier"
)

// noTraces fails if one of the tutorial's hosts still has a file, device or firewall table of eucad.
const noTraces = `for login in "" "ssh node1" "ssh node2"; do
	left=$(ssh head $login sh <<<"ip netns; nft list tables; ip -br link; find / /run -xdev ! -path '/run/systemd/*'")
	if grep -iE 'eucad|^euv' <<<"$left"; then exit 1; fi
done
`

// TestClusterTutorial runs docs/start/cluster.md on its practice hosts, and compares its sample output.
func TestClusterTutorial(t *testing.T) {
	tier.Require(t, tier.Guides)
	const page = docs + "start/cluster.md"
	l := emptyLab(t, (*lab).printLogs)
	t.Cleanup(func() { os.RemoveAll("../../build/cluster") })

	blocks := slices.DeleteFunc(doctest.Read(t, page).Blocks, func(b doctest.Block) bool { return b.Language != "sh" })
	enter := slices.IndexFunc(blocks, func(b doctest.Block) bool { return strings.Contains(b.Code, "lab shell") })
	leave := slices.IndexFunc(blocks, func(b doctest.Block) bool { return strings.Contains(b.Code, "lab down") })
	if enter < 0 || leave < enter {
		t.Fatal("the page does not open a shell in the lab, and then delete the lab")
	}
	unchanged := strings.NewReplacer()
	whole := doctest.Recording{File: page, Blocks: blocks, Dir: t.TempDir(), Commands: unchanged, Output: unchanged}
	outer, inner := whole, whole
	outer.Blocks, inner.Blocks = slices.Concat(blocks[:enter+1], blocks[leave:]), blocks[enter+1:leave]

	// The lab starts $SHELL, which here is what the reader types into that shell.
	shell := filepath.Join(l.dir, "shell")
	inDir(t, l.dir, `printf '#!/bin/bash\n%s' "$2" >"$1"; chmod +x "$1"`, shell, inner.Script()+noTraces)

	ctx, cancel := context.WithTimeout(t.Context(), guideTime)
	defer cancel()
	c := exec.CommandContext(ctx, "bash", "-c", outer.Script())
	c.Dir, c.ExtraFiles = "../..", []*os.File{l.owner}
	c.Env = slices.Concat(os.Environ(), l.env, []string{"SHELL=" + shell, "AWS_PAGER=",
		"AWS_CONFIG_FILE=" + os.DevNull, "AWS_SHARED_CREDENTIALS_FILE=" + os.DevNull})
	out, err := c.CombinedOutput()
	if err != nil {
		err = fmt.Errorf("%w %s", err, out)
	}
	whole.Check(t, err)
}
