package devserver

import (
	"context"
	"io"
	"log/slog"
	"os"
	"path/filepath"

	"eucad/api/lambda/pool"
	"eucad/api/lambda/worker"
	"eucad/api/serviceguest"
	"eucad/store/cloud"
)

// functionsDir, in the state directory, has the code of the functions that are running.
const functionsDir = "functions"

// localFunctions returns what runs handlers as processes of this host, or nil unless Options.RunFunctions is set.
func (s *Server) localFunctions() (pool.Connect, error) {
	root := filepath.Join(s.opt.Dir, functionsDir)
	if err := os.RemoveAll(root); err != nil || !s.opt.RunFunctions {
		return nil, err
	}
	return func(g *serviceguest.Guest) (pool.Worker, func()) {
		dir := filepath.Join(root, g.ID)
		local, stop := worker.Local(dir, "AWS_ENDPOINT_URL="+s.opt.Endpoint)
		return localWorker{worker.NewClient(local)}, func() {
			stop()
			if err := os.RemoveAll(dir); err != nil {
				slog.Warn("cannot remove the files of a function", "err", err)
			}
		}
	}, nil
}

// A localWorker tells callers why a function cannot be loaded, such as for lack of its interpreter: they are this
// host's users.
type localWorker struct{ worker.Client }

func (w localWorker) Load(ctx context.Context, f worker.Function, code io.Reader, layers ...io.Reader) error {
	if err := w.Client.Load(ctx, f, code, layers...); err != nil {
		return cloud.Faultf(serviceguest.NoPack, "The simulator cannot run the function: %v", err)
	}
	return nil
}
