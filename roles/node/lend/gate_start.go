package lend

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"

	"eucad/store/cloud"
)

// abandonedStartTime is for how long the hypervisor may go on with a start whose caller has gone.
const abandonedStartTime = 2 * time.Minute

// ErrClosed refuses a guest on a batch node that no job holds.
var ErrClosed = errors.New("this batch node is closed")

// BeginStart must precede each request that makes the hypervisor create a guest's process. The caller then calls end,
// and says whether the hypervisor has answered. If not, the process may still appear.
func (g *Gate) BeginStart(id string) (end func(answered bool), err error) {
	f, err := os.CreateTemp(g.Dir, fmt.Sprintf("%s%s.%d.", startPrefix, id, os.Getpid()))
	if err != nil {
		return nil, err
	}
	end = func(answered bool) {
		if answered {
			os.Remove(f.Name())
		} else {
			g.touch(filepath.Base(f.Name()))
		}
		f.Close()
	}
	err = syscall.Flock(int(f.Fd()), syscall.LOCK_EX)
	if err == nil && g.State(g.Clock.Wall()).State == cloud.LendingClosed {
		err = ErrClosed
	}
	if err != nil {
		end(true)
		return nil, err
	}
	g.TakeKilled(id) // that was an earlier guest
	return end, nil
}

// TakeKilled reports once that a reclaim has killed a guest, which the hypervisor takes for a crash.
func (g *Gate) TakeKilled(id string) bool { return os.Remove(g.path(killedPrefix+id)) == nil }

// A start is a request to the hypervisor that has not been answered.
type start struct {
	file, instance string
	caller         int // its process ID; 0 if it has abandoned the start
}

// starts lists those that may still create a process.
func (g *Gate) starts() (all []start, err error) {
	entries, err := os.ReadDir(g.Dir)
	for _, e := range entries {
		parts := strings.Split(e.Name(), ".")
		if !strings.HasPrefix(e.Name(), startPrefix) || len(parts) != 4 {
			continue
		}
		s := start{file: e.Name(), instance: parts[1]}
		switch locked, changed, err := probe(g.path(s.file)); {
		case errors.Is(err, fs.ErrNotExist):
			continue
		case err != nil:
			return nil, err
		case locked:
			s.caller, _ = strconv.Atoi(parts[2])
		case g.Clock.Wall().Sub(changed).Abs() > abandonedStartTime:
			os.Remove(g.path(s.file))
			continue
		}
		all = append(all, s)
	}
	return all, err
}

func probe(path string) (locked bool, changed time.Time, err error) {
	f, err := os.Open(path)
	if err != nil {
		return false, changed, err
	}
	defer f.Close()
	locked = errors.Is(syscall.Flock(int(f.Fd()), syscall.LOCK_SH|syscall.LOCK_NB), syscall.EWOULDBLOCK)
	info, err := f.Stat()
	if err != nil {
		return false, changed, err
	}
	return locked, info.ModTime(), nil
}
