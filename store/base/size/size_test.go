package size

import "testing"

func TestTextReadsBack(t *testing.T) {
	for n, want := range map[int64]string{0: "0 B", 1023: "1023 B", 512 << 20: "512 MiB", 31 << 29: "15.5 GiB"} {
		mib, ok := ParseMiB(Text(n))
		if got := Text(n); got != want || ok != (n >= 1<<20) || ok && int64(mib) != n>>20 {
			t.Errorf("%d is %s, which reads as %v, %t; want %s", n, got, mib, ok, want)
		}
	}
	for _, text := range []string{"2000000", "1,5G", "1.024.000M", "96Gb/s", "G"} {
		if mib, ok := ParseMiB(text); ok {
			t.Errorf("%s reads as %v MiB", text, mib)
		}
	}
}
