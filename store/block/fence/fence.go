// Package fence gives one volume server at a time write access to an image in a shared pool.
//
// RBD's exclusive lock is cooperative: a server that wakes up simply asks for it again. So every client is recorded in
// the image, with its server's epoch, before it writes, and then reads the records again. Of two servers that open an
// image at once, at least one therefore sees the other. The one with the higher epoch blocklists, and the one with the
// lower epoch gives up. This needs no compare-and-swap, no clock and no front end.
package fence

import (
	"errors"
	"fmt"
	"slices"
)

// A Claim is a server's right to open an image.
type Claim struct {
	Epoch uint64
	Owner string // identifies the server's local state, which is valid only while no other server has the image
}

// A Record names a client that has opened an image.
type Record struct {
	Claim
	Client string // its address, which is never reused
	Closed bool   `json:",omitempty"` // it has ended cleanly, and needs no blocklist entry
}

// An Image is one server's access to an image. Only Lock acts through the client, so the other methods still work for
// a server whose client is blocklisted.
type Image interface {
	Records() ([]Record, error)
	Store(Record) error
	Remove(Record) error

	// Blocklist makes the pool refuse a client. It takes effect before any later client's first request.
	Blocklist(client string) error

	// Connect starts a client that has not written yet, and Disconnect ends it.
	Connect() (client string, err error)
	Disconnect()

	// Lock takes the image's lock for the client.
	Lock() error
}

// Superseded is the error of a claim that is no longer valid.
type Superseded struct {
	Epoch uint64 // a valid claim needs a higher one
}

// Error implements error.
func (e Superseded) Error() string {
	return fmt.Sprintf("another volume server has opened it with epoch %d", e.Epoch)
}

// maxTries limits how often Open starts over because another server opened the image meanwhile.
const maxTries = 4

// Open connects to an image, and returns the client's record once no other client can write. If it succeeds twice with
// one claim, no other server has written in between.
func Open(img Image, c Claim) (Record, error) {
	others, err := check(img, c)
	if err != nil {
		return Record{}, err
	}
	blocked := map[string]bool{}
	mayWrite := func(r Record) bool { return !r.Closed && !blocked[r.Client] }
	for range maxTries {
		for _, r := range others {
			if mayWrite(r) {
				if err := img.Blocklist(r.Client); err != nil {
					return Record{}, err
				}
				blocked[r.Client] = true
			}
		}
		self := Record{Claim: c}
		if self.Client, err = img.Connect(); err != nil {
			return Record{}, err
		}
		if err = img.Store(self); err == nil {
			others, err = check(img, c)
		}
		others = slices.DeleteFunc(others, func(r Record) bool { return r.Client == self.Client })
		if err == nil && !slices.ContainsFunc(others, mayWrite) {
			if err = takeOver(img, others); err == nil {
				return self, nil
			}
		}
		// A client that is older than a blocklist entry could read what the blocked one is about to overwrite.
		img.Disconnect()
		blocked[self.Client] = true // it never wrote
		if err != nil {
			return Record{}, err
		}
	}
	return Record{}, errors.New("other volume servers keep opening it")
}

// check returns the image's records, or Superseded. A restored store can give one epoch to two servers.
func check(img Image, c Claim) ([]Record, error) {
	all, err := img.Records()
	if err != nil {
		return nil, err
	}
	var newest *Superseded
	for _, r := range all {
		if r.Epoch >= c.Epoch && r.Claim != c && (newest == nil || r.Epoch > newest.Epoch) {
			newest = &Superseded{r.Epoch}
		}
	}
	if newest != nil {
		return nil, *newest
	}
	return all, nil
}

// takeOver takes the lock, and removes the records of clients that can no longer write.
func takeOver(img Image, old []Record) error {
	err := img.Lock()
	for _, r := range old {
		if err == nil {
			err = img.Remove(r)
		}
	}
	return err
}
