package browser

import "testing"

const maxFirstPageKiB = 100

// firstPageKiB returns what a browser with an empty cache receives from the login link, through the home page, to a
// full list of instances.
func firstPageKiB(t testing.TB) float64 {
	s := newSite(t)
	s.launch(s.Root, "web", "t3.nano", "MinCount", "50", "MaxCount", "50", "InstanceType", "t2.nano")
	s.login(s.Root.Account)
	s.Has("1–50 of 50")
	if s.Received() == 0 {
		t.Fatal("Chromium has reported no traffic")
	}
	return float64(s.Received()) / 1024
}

func TestFirstPageIsLight(t *testing.T) {
	t.Parallel()
	if got := firstPageKiB(t); got >= maxFirstPageKiB {
		t.Errorf("the first page weighs %.0f KiB, want less than %d", got, maxFirstPageKiB)
	}
}

func BenchmarkFirstPage(b *testing.B) {
	b.ReportMetric(firstPageKiB(b), "KiB")
	b.ReportMetric(0, "ns/op")
}
