package command

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"eucad/api/admin"
)

func TestStatusFitsOneScreen(t *testing.T) {
	const hostile = "\x1b[2J\nOK: no findings"
	s := admin.CloudStatus{At: time.Now(), Backup: &admin.LastBackup{}, Work: &admin.Activity{Tasks: 500},
		Nodes: map[string]int64{"lost": 500}, FrontEnds: []admin.FrontEnd{{Name: "a", Leader: true, Term: 1}, {Name: "b"}}}
	for i := range 500 {
		s.Findings = append(s.Findings, admin.NewFinding(admin.Warning, "", hostile, hostile))
		s.Gaps = append(s.Gaps, admin.Gap{What: "a pool", Why: hostile})
		s.Capacity = append(s.Capacity, admin.Capacity{Kind: admin.KindPool, Name: fmt.Sprint("p", i), Used: int64(i),
			Size: 500})
		s.Work.FirstTasks = append(s.Work.FirstTasks, admin.Task{What: hostile})
	}
	s.Findings = append(s.Findings, admin.Finding{What: "the worst", Fix: "act"})
	s.Judge()
	var out strings.Builder
	if err := printStatus(&out, s, false); err != nil {
		t.Fatal(err)
	}
	text := out.String()
	if lines := strings.Count(text, "\n"); lines > 24 || strings.Contains(text, "\x1b") || strings.Contains(text, "\nOK") {
		t.Errorf("%d lines:\n%s", lines, text)
	}
	for _, want := range []string{"CRITICAL: 1 critical, 500 unknown, 500 warning", "critical: the worst", "pool p499",
		"and 996 more"} {
		if !strings.Contains(text, want) {
			t.Errorf("it lacks %q:\n%s", want, text)
		}
	}
}
