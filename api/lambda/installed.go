package lambda

import (
	"context"

	"eucad/api/serviceguest"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/lambda"
)

// InstalledRuntimes returns the runtimes that CreateFunction accepts now. Of each language, the newest is last.
func InstalledRuntimes(ctx context.Context, rx store.Rx, guests *serviceguest.Keeper) (installed []string, _ error) {
	for _, runtime := range runtimes {
		if err := guests.CheckPack(ctx, rx, lambda.PackOf(runtime)); err == nil {
			installed = append(installed, runtime)
		} else if cloud.FaultCode(err) != serviceguest.NoPack {
			return nil, err
		}
	}
	return installed, nil
}
