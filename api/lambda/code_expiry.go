package lambda

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"eucad/api/service"
	"eucad/store"
	"eucad/store/module/deletion"
	"eucad/store/module/lambda"
)

// codeExpiry deletes the code that no version or layer has used for a while.
func (s *server) codeExpiry() service.Controller {
	return service.Controller{Name: "function code", On: []store.Kind{lambda.KindCode}, Every: time.Minute,
		Due: lambda.ExpiringFiles, Step: s.deleteExpired, Suspended: service.Wait, InDoubt: service.Wait}
}

func (s *server) deleteExpired(ctx context.Context, file store.Due) error {
	end, maySweep := s.DB.BeginSweep() // a restore may be about to use the file again
	defer end()
	if !maySweep {
		return nil
	}
	var expired bool
	err := s.DB.Read(ctx, func(rx store.Rx) (err error) {
		expired, err = lambda.HasExpired(ctx, rx, file.ID)
		return err
	})
	if !expired {
		return err
	}
	if err := s.code.Delete(ctx, file.ID); err != nil {
		return err
	}
	return s.DB.Write(ctx, func(tx store.Tx) error { return lambda.ForgetFile(ctx, tx, file.ID) })
}

// collectStrayCode deletes the code of deleted accounts, and lets that expire whose row a restore has removed.
func (s *server) collectStrayCode(ctx context.Context) error {
	strays, err := s.code.List(ctx)
	if len(strays) == 0 || err != nil {
		return err
	}
	var paused bool
	err = s.DB.Read(ctx, func(rx store.Rx) (err error) {
		known, listErr := lambda.KnownFiles(ctx, rx)
		for _, name := range known {
			delete(strays, name)
		}
		paused, err = deletion.Paused(ctx, rx)
		return cmp.Or(listErr, err)
	})
	if paused || err != nil {
		return err
	}
	for name, size := range strays {
		var ownerless bool
		err := s.DB.Write(ctx, func(tx store.Tx) (err error) {
			ownerless, err = lambda.AdoptFile(ctx, tx, name, size)
			return err
		})
		if err == nil && ownerless {
			err = s.code.Delete(ctx, name)
		}
		if err != nil {
			return fmt.Errorf("collect %s: %w", name, err)
		}
	}
	return nil
}
