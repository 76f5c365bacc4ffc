package gate

import (
	"fmt"
	"testing"
	"time"
)

// Whoever guesses is told of once a minute, and many who do at once fill no disk.
func TestRefusalsAreBounded(t *testing.T) {
	t.Parallel()
	var l refusals
	start := time.Now()
	l.sum(start)
	if !l.isNews("192.0.2.1", "AKIA1") || l.isNews("192.0.2.1", "AKIA1") || !l.isNews("192.0.2.1", "AKIA2") {
		t.Error("the first refusal of an address and key is not told from the next one")
	}
	told := 2
	for n := range 1000 {
		if l.isNews(fmt.Sprint("2001:db8::", n), "AKIA1") {
			told++
		}
	}
	if told != refusalsMax || l.untold != 1003-refusalsMax {
		t.Errorf("%d lines and %d more, want %d and %d", told, l.untold, refusalsMax, 1003-refusalsMax)
	}
	l.sum(start.Add(time.Minute))
	if !l.isNews("192.0.2.1", "AKIA1") {
		t.Error("who goes on is forgotten")
	}
}
