package host

import (
	"context"
	"fmt"

	"eucad/roles/config"
	"eucad/roles/frontend/database"
	"eucad/store/base/file"
)

// AcceptStorage makes this host's stopped front end use its objects, images or bucket as they are now.
func AcceptStorage(ctx context.Context, c config.Config, which string) error {
	lock, err := file.LockStateDir(ctx, c.Dir)
	if err != nil {
		return fmt.Errorf("eucad must be stopped for this command: %w", err)
	}
	defer lock.Close()
	return database.AcceptStorage(ctx, c, which)
}
