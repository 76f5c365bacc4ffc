package block

import (
	"crypto/rand"
	"crypto/sha256"
	"fmt"

	"eucad/store/base/marker"
)

// CephIDPrefix begins the ID of a pool in Ceph. The SHA-256 of its Secret follows.
const CephIDPrefix = "rbd:"

// PoolID identifies the pool, and marks a directory that has no ID yet. It reads the directory each time, because a
// disk may be mounted there at any moment.
func (s *Server) PoolID() (string, error) {
	if s.ceph != nil {
		return fmt.Sprintf("%s%x", CephIDPrefix, sha256.Sum256([]byte(s.ceph.secret))), nil
	}
	if id, err := marker.Read(s.opt.Dir); id != "" || err != nil {
		return id, err
	}
	if err := marker.Write(s.opt.Dir, rand.Text()); err != nil {
		return "", fmt.Errorf("mark the volume directory: %w", err)
	}
	return marker.Read(s.opt.Dir)
}
