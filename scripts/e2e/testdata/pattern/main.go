// Pattern writes to a disk what shows afterwards whether a write was lost, came twice or
// out of its order:
//
//	pattern write DEVICE   goes on after the last record, and prints each one's number once it is flushed
//	pattern slow DEVICE    does the same, but writes only a few records a second
//	pattern busy DEVICE    does the same, and counts in pages of memory, of which none may miss a step
//	pattern check DEVICE   prints the number of the last record
//
// Records are numbered from 1, and take the places of a ring in turns. A disk is good if it is
// as it was at one instant: each place has the last record that was meant for it. What is
// wrong is printed, and ends the program.
package main

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"log"
	"os"
	"syscall"
	"time"
)

const (
	sector = 512      // bytes of a record: it is there as a whole or not at all
	places = 251      // of the ring
	apart  = 68 << 10 // bytes from one to the next
	stride = 97       // places from a record to the next: not in the order in which a disk is copied
)

func main() {
	log.SetFlags(0)
	if len(os.Args) != 3 {
		log.Fatal("usage: pattern write|slow|busy|check DEVICE")
	}
	d := disk{
		must(os.OpenFile(os.Args[2], os.O_RDWR|syscall.O_DIRECT|syscall.O_DSYNC, 0)),
		must(syscall.Mmap(-1, 0, sector, syscall.PROT_READ|syscall.PROT_WRITE, syscall.MAP_ANON|syscall.MAP_PRIVATE)),
	}
	n := d.check()
	if os.Args[1] == "busy" {
		go count()
	}
	rest := 25 * time.Millisecond // between records: other tests need the CPUs, too
	if os.Args[1] == "slow" {
		rest *= 10
	}
	for fmt.Println(n); os.Args[1] != "check"; time.Sleep(rest) {
		n++
		d.expect(n, n-places) // before it is written over, and nobody could tell
		copy(d.aligned, record(n))
		must(d.WriteAt(d.aligned, place(n)))
		fmt.Println(n)
	}
}

func must[T any](v T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return v
}

// A disk is read and written past the caches of this system.
type disk struct {
	*os.File
	aligned []byte // as O_DIRECT wants it
}

func place(n int64) int64 { return n * stride % places * apart }

// record returns one. Those before the first are zeros, as a new disk has them.
func record(n int64) []byte {
	return bytes.Repeat(binary.BigEndian.AppendUint64(nil, uint64(max(n, 0))), sector/8)
}

// read returns the number of what is in the place of record n.
func (d disk) read(n int64) int64 {
	must(d.ReadAt(d.aligned, place(n)))
	return int64(binary.BigEndian.Uint64(d.aligned))
}

func (d disk) expect(n, want int64) {
	if got := d.read(n); !bytes.Equal(d.aligned, record(want)) {
		log.Fatalf("byte %d begins record %d, and all of record %d should be there", place(n), got, want)
	}
}

func (d disk) check() (last int64) {
	for n := range int64(places) {
		last = max(last, d.read(n))
	}
	for n := last + 1; n <= last+places; n++ {
		d.expect(n, n-places)
	}
	return last
}

// count writes to some pages all the time, and to many others now and then, so that memory which
// is being sent to another host is never all there.
func count() {
	const hot, apart, every = 64, 127, 200
	all := make([][512]uint64, hot*apart)
	for n := uint64(0); ; n++ {
		for i := 0; i < len(all); i += apart {
			if all[i][0] != n {
				log.Fatalf("page %d of memory has counted to %d, and others to %d", i, all[i][0], n)
			}
			all[i][0]++
		}
		all[n/every%(hot*apart)][1] = n
	}
}
