package roles

import (
	"context"
	"errors"
	"slices"

	"eucad/roles/config"
	"eucad/roles/frontend/database"
	"eucad/roles/sim"
)

// checkPlatform accepts only a whole simulated cloud.
func checkPlatform(c config.Config) error {
	if !slices.Equal(c.Roles, []string{"all"}) || c.Hypervisor != "sim" || c.Database != "" || c.Join != "" {
		return errors.New("the hosts of a real cloud need Linux; on macOS, use eucad sim, replay or trace")
	}
	return nil
}

func play(ctx context.Context, c config.Config) error {
	if err := database.Prepare(ctx, &c); err != nil {
		return err
	}
	return sim.Run(ctx, c)
}
