package fence

import (
	"errors"
	"fmt"
	"iter"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
)

type testImage struct {
	records map[string]Record
	blocked map[string]int // by the step at which it happened
	step    int
}

// A testServer yields before each access to the image, so that a test can freeze it anywhere.
type testServer struct {
	*testImage
	yield     func()
	client    string
	connected int
}

func (s *testServer) Records() ([]Record, error) {
	s.yield()
	var all []Record
	for _, client := range slices.Sorted(maps.Keys(s.records)) {
		all = append(all, s.records[client])
	}
	return all, nil
}

func (s *testServer) Store(r Record) error  { s.yield(); s.records[r.Client] = r; return nil }
func (s *testServer) Remove(r Record) error { s.yield(); delete(s.records, r.Client); return nil }
func (s *testServer) Disconnect()           { s.client = "" }

func (s *testServer) Blocklist(client string) error {
	if s.yield(); s.blocked[client] == 0 {
		s.blocked[client] = s.step
	}
	return nil
}

func (s *testServer) Connect() (string, error) {
	s.yield()
	s.client, s.connected = fmt.Sprint(s.step), s.step
	return s.client, nil
}

func (s *testServer) Lock() error {
	if s.yield(); s.blocked[s.client] > 0 {
		return errors.New("blocklisted")
	}
	return nil
}

// TestInterleavings has servers open an image at once, in seeded orders.
func TestInterleavings(t *testing.T) {
	t.Parallel()
	for seed := range uint64(3000) {
		r := rand.New(rand.NewPCG(seed, 0))
		img := &testImage{records: map[string]Record{}, blocked: map[string]int{}}
		claims := []Claim{{1, "a"}, {2, "b"}, {2 + seed%2, "c"}}
		var serving []*testServer
		results := map[string]error{}
		var running []func() (struct{}, bool)
		for _, c := range claims {
			next, _ := iter.Pull(func(yield func(struct{}) bool) {
				s := &testServer{testImage: img, yield: func() { yield(struct{}{}) }}
				if _, results[c.Owner] = Open(s, c); results[c.Owner] != nil || img.blocked[s.client] > 0 {
					return // a client that was blocklisted meanwhile can neither read nor write
				}
				for _, old := range serving {
					if at := img.blocked[old.client]; at == 0 || at > s.connected {
						t.Errorf("seed %d: %v serves, and an earlier client was not blocklisted before it connected", seed, c)
					}
				}
				serving = append(serving, s)
			})
			running = append(running, next)
		}
		for n := 0; len(running) > 0; {
			if n >= len(running) || r.IntN(3) == 0 {
				n = r.IntN(len(running))
			}
			img.step++
			if _, ok := running[n](); !ok {
				running = slices.Delete(running, n, n+1)
			}
		}
		if seed%2 == 1 && (results["c"] != nil || img.blocked[serving[len(serving)-1].client] > 0) {
			t.Fatalf("seed %d: the highest epoch does not serve: %v", seed, results)
		}
		_, err := Open(&testServer{testImage: img, yield: func() {}}, claims[0])
		if err != error(Superseded{claims[2].Epoch}) {
			t.Fatalf("seed %d: the oldest claim opens the image again: %v", seed, err)
		}
	}
}
