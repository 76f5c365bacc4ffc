package identity

import (
	"fmt"
	"os"
	"sync"

	"eucad/store/base/marker"
	"eucad/store/base/trouble"
	"eucad/store/cloud"
	"eucad/store/object"
)

var errUnmounted = cloud.Faultf(object.Unavailable,
	"A disk of the front end is unavailable. Try again; the cloud's operator can see the cause with eucad doctor.")

// Guard returns a check that fails while a verified directory is unmounted or replaced. Writers call it, because
// their files would be hidden once the disk is back. what names the directory in troubles.
func Guard(dir, what string, troubles *trouble.List) func() error {
	// The directory has no ID if its disk was too full to mark it. Its inode then stands in.
	want, _ := marker.Read(dir)
	sameInode := watchInode(dir)
	var found trouble.List
	check := func() error {
		id, err := marker.Read(dir)
		same := id == want
		if want == "" {
			same = sameInode(id)
		}
		if err == nil && !same {
			err = fmt.Errorf("%s was unmounted, emptied or replaced while eucad was running", dir)
		}
		found.Note(what, err, "mount the right disk, or restart eucad to examine this one; until then writes are refused")
		if err != nil {
			return errUnmounted
		}
		return nil
	}
	troubles.Watch(func() []trouble.Trouble {
		if len(found.All()) == 0 || check() == nil { // the finding clears without waiting for a write
			return nil
		}
		return found.All()
	})
	return check
}

// watchInode returns a check that dir is the first directory that was seen there. A full disk may delay its creation,
// but one that appears with an ID was not created by this process.
func watchInode(dir string) func(id string) bool {
	var mu sync.Mutex
	first, _ := os.Stat(dir)
	return func(id string) bool {
		now, _ := os.Stat(dir)
		mu.Lock()
		defer mu.Unlock()
		if first == nil && id == "" {
			first = now
			return true
		}
		return os.SameFile(first, now)
	}
}
