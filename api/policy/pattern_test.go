package policy

import (
	"math/rand/v2"
	"regexp"
	"strings"
	"testing"
)

func matchByRegexp(wildcards, text string) bool {
	expression := strings.NewReplacer(`\*`, `.*`, `\?`, `.`).Replace(regexp.QuoteMeta(wildcards))
	return regexp.MustCompile(`(?s)^` + expression + `$`).MatchString(text)
}

// The patterns are derived from the texts, so that many match, and some segments span several words of the matcher.
func TestMatchAgreesWithRegexp(t *testing.T) {
	t.Parallel()
	random, matched := rand.New(rand.NewPCG(25, 1)), 0
	const rounds = 2000
	for range rounds {
		var text, wildcards strings.Builder
		size, rarity := 1<<random.IntN(9), 4<<random.IntN(6)
		for range random.IntN(size + 1) {
			c := []string{"a", "a", "b", "é"}[random.IntN(4)]
			text.WriteString(c)
			if random.IntN(rarity) < 2 {
				c = []string{"*", "*", "?", "?", "*" + c, "", "b"}[random.IntN(7)]
			}
			wildcards.WriteString(c)
		}
		got, want := Match(wildcards.String(), text.String()), matchByRegexp(wildcards.String(), text.String())
		if got != want {
			t.Fatalf("Match(%q, %q) = %v, want %v", &wildcards, &text, got, want)
		}
		if got {
			matched++
		}
	}
	if matched < rounds/10 || matched > rounds*9/10 {
		t.Errorf("%d of %d patterns match, which tests too little", matched, rounds)
	}
}

// BenchmarkWildcards matches the patterns that are worst for a backtracking matcher. Linear time gives x-short = 10.
func BenchmarkWildcards(b *testing.B) {
	for name, wildcards := range map[string]string{
		"stars": strings.Repeat("*a", 30) + "*b*", "segment": "*" + strings.Repeat("a?", 30) + "b*",
	} {
		b.Run(name, func(b *testing.B) {
			var took [2]float64
			texts := [2]string{strings.Repeat("a", 1000), strings.Repeat("a", 10_000)}
			for b.Loop() {
				for i, text := range texts {
					start := b.Elapsed()
					Match(wildcards, text)
					took[i] += float64(b.Elapsed() - start)
				}
			}
			b.ReportMetric(took[1]/took[0], "x-short")
		})
	}
}
