package trace

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"eucad/store/cloud"
)

const taggedHeader = "arrival_seconds,lifetime_seconds,vcpus,memory_mib,account,Tag:Cost Centre,tag:empty\n"

func TestCursorsReadTagsIndependently(t *testing.T) {
	t.Parallel()
	for _, count := range []int{3, chunkSize + 3} {
		var text strings.Builder
		for n := range count {
			fmt.Fprintf(&text, "%d,,1,1,alice,%[1]d,\n", count-1-n)
		}
		r, err := Open(t.Context(), save(t, taggedHeader+text.String()), "csv")
		if err != nil {
			t.Fatal(err)
		}
		defer r.Close()
		a, _ := r.Cursor()
		b, _ := r.Cursor()
		for n := range 2 * count {
			vm, err := []Source{a, b}[n%2].Next()
			want := []cloud.Tag{{Key: "Cost Centre", Value: fmt.Sprint(n / 2)}}
			if err != nil || vm.Account != "alice" || !slices.Equal(vm.Tags.List(), want) {
				t.Fatalf("VM %d of %d: %+v, %v", n/2, count, vm, err)
			}
		}
	}
}

func TestInvalidTag(t *testing.T) {
	t.Parallel()
	_, err := Open(t.Context(), save(t, taggedHeader+"0,,1,1,,,"+strings.Repeat("x", 257)), "csv")
	if !strings.Contains(fmt.Sprint(err), "maximum length") {
		t.Errorf("error = %v", err)
	}
}
