package guestsetup

import (
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"os/exec"
	"strings"
	"testing"

	"eucad/hyper"
	"eucad/store/cloud/authority"
)

// The largest Setup must fit, and keep the names of its first 20 volumes.
func TestLinks(t *testing.T) {
	ca, err := authority.NewGuests()
	if err == nil {
		ca, err = ca.Begin(authority.Guests)
	}
	if err != nil {
		t.Fatal(err)
	}
	setup := hyper.Setup{CA: string(authority.PEM(ca.Trusted()...)),
		VolumeNames: []string{"vol-1 sda", "vol-2 vdb", "vol-3 sdf1", "vol-4 it's"}}
	id := func(n byte) string { return fmt.Sprintf("%x", sha256.Sum256([]byte{n}))[:17] }
	for n := range byte(124) {
		setup.VolumeNames = append(setup.VolumeNames, fmt.Sprintf("vol-%s xvd%c%c", id(n), 'a'+n/26, 'a'+n%26))
	}
	all := OEMStrings(hyper.Machine{ID: "i-" + id(0), Setup: &setup})
	if size := len(strings.Join(all, "")); size > maxBytes {
		t.Errorf("the strings have %d bytes", size)
	}
	_, encoded, _ := strings.Cut(all[1], "=")
	packed, _ := base64.StdEncoding.DecodeString(encoded)
	const byID = "disk/by-id/nvme-Amazon_Elastic_Block_Store_vol"
	for _, tt := range []struct{ id, partition, want string }{
		{"1", "", "sda " + byID + "1"},
		{"1", "15", "sda15 " + byID + "1-part15"},
		{"2", "", byID + "2"},
		{"3", "", "sdf1 " + byID + "3"},
		{"3", "1", byID + "3-part1"},
		{id(15), "", "xvdap " + byID + id(15)},
		{id(123), "", byID + id(123)},
	} {
		c := exec.Command("sh", "-s", "on_disk", tt.partition)
		c.Env = []string{"ACTION=change", "ID_SERIAL=vol" + tt.id}
		if c.Stdin, err = gzip.NewReader(bytes.NewReader(packed)); err != nil {
			t.Fatal(err)
		}
		if got, err := c.CombinedOutput(); err != nil || string(got) != tt.want+"\n" {
			t.Errorf("vol-%s, partition %q: %q, %v; want %q", tt.id, tt.partition, got, err, tt.want)
		}
	}
}
