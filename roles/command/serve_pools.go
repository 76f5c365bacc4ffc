package command

import (
	"cmp"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/urfave/cli/v3"

	"eucad/roles/command/deploy"
	"eucad/roles/config"
)

// readVolumePools reads --volume-pool, without one that --volumes names.
func readVolumePools(c *cli.Command, cfg *config.Config) error {
	var all []string
	isNode := slices.Equal(cfg.Roles, []string{"node"})
	for _, location := range c.StringSlice("volume-pool") {
		pool, inCeph := strings.CutPrefix(location, "rbd:")
		switch {
		case location == "":
			continue
		case pool == "" || !inCeph && !filepath.IsAbs(location):
			return fmt.Errorf("--volume-pool must be an absolute directory or rbd:POOL, not %q", location)
		case isNode && (!inCeph || !strings.HasPrefix(cfg.Volumes, "rbd:")):
			return errors.New("a node can only have pools in Ceph: give the first as --volumes rbd:POOL, and further " +
				"ones as --volume-pool rbd:POOL")
		}
		if location = filepath.Clean(location); location != filepath.Clean(cfg.Volumes) && !slices.Contains(all, location) {
			all = append(all, location)
		}
	}
	cfg.VolumePools = all
	return checkNesting(append([]string{filepath.Clean(cmp.Or(cfg.Volumes, filepath.Join(cfg.Dir, "volumes")))}, all...))
}

// checkNesting refuses a directory inside another, with which it would be deleted.
func checkNesting(pools []string) error {
	for _, outer := range pools {
		for _, inner := range pools {
			if filepath.IsAbs(outer) && strings.HasPrefix(inner, outer+"/") {
				return fmt.Errorf("the volume pool %s is inside the pool %s; choose a directory beside it", inner, outer)
			}
		}
	}
	return nil
}

// checkNewPools refuses a missing directory among the pools that setup adds. A starting head would only report it.
func checkNewPools(cfg config.Config, was deploy.Conf) (err error) {
	known := append(strings.Split(was.Get(deploy.Variable("volume-pool")), ","), was.Get(deploy.Variable("volumes")))
	for _, location := range append([]string{cfg.Volumes}, cfg.VolumePools...) {
		if !slices.Contains(known, location) {
			err = errors.Join(err, config.CheckPoolExists(location))
		}
	}
	return err
}
