package disks

import (
	"context"
	"fmt"
	"io"
	"runtime"

	"eucad/roles/supervisor"
	"eucad/roles/testguest"
	"eucad/store/cloud"
)

// AddSupervisor stores the disk from which service guests run this program.
func (m *ImageFiles) AddSupervisor(ctx context.Context) (cloud.PackFile, error) {
	if runtime.GOARCH != "amd64" {
		return cloud.PackFile{}, fmt.Errorf("service guests run the front end's binary, so that must be for amd64, not %s",
			runtime.GOARCH)
	}
	program, err := testguest.OpenProgram()
	if err != nil {
		return cloud.PackFile{}, err
	}
	defer program.Close()
	r, w := io.Pipe()
	defer r.Close()
	go func() { w.CloseWithError(supervisor.Image(w, program)) }()
	c, err := m.Add(ctx, r, -1, "ramdisk", func(string, int64, int64) {})
	return cloud.PackFile{Hash: c.Hash, SizeBytes: c.SizeBytes}, err
}
