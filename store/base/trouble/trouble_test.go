package trouble

import (
	"errors"
	"fmt"
	"testing"
)

func TestList(t *testing.T) {
	t.Parallel()
	var l List
	if !l.set("a", "one", "") || l.set("a", "two", "mend it") || !l.set("b", "three", "") {
		t.Error("what is news is not told from what is known")
	}
	all := l.All()
	if len(all) != 2 || all[0].What != "a" || all[0].Why != "two" || all[0].Fix != "mend it" {
		t.Errorf("troubles %+v; want a, as it was last said, and b", all)
	}
	l.Note("a", nil, "")
	l.Note("b", errors.New("four"), "")
	if all := l.All(); len(all) != 1 || all[0].Why != "four" {
		t.Errorf("troubles %+v; want b", all)
	}
	l.Among("host ", map[string]error{"n1": errors.New("five"), "n2": errors.New("six")}, "")
	l.Among("host ", map[string]error{"n2": errors.New("six")}, "")
	if all := l.All(); len(all) != 2 || all[0].What != "b" || all[1].What != "host n2" {
		t.Errorf("troubles %+v; want b, and of the hosts n2", all)
	}
	if !l.set("a", "five", "") {
		t.Error("what is wrong again is no news")
	}
	for n := range 2 * most {
		l.set(fmt.Sprint(n), "", "")
	}
	if n := len(l.All()); n != most {
		t.Errorf("%d troubles are kept, want %d", n, most)
	}
	var none *List
	none.Clear("a")
	if none.All() != nil {
		t.Error("a nil list has something")
	}
}
