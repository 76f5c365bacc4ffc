package devserver

import (
	"log/slog"
	"os"
	"path/filepath"

	"eucad/api/lambda/pool"
	"eucad/api/lambda/worker"
	"eucad/api/serviceguest"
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
		return worker.NewClient(local), func() {
			stop()
			if err := os.RemoveAll(dir); err != nil {
				slog.Warn("cannot remove the files of a function", "err", err)
			}
		}
	}, nil
}
