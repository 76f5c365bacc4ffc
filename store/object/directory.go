package object

// GuardDirectory refuses new blobs while check fails, as it does when their disk is unmounted.
func (s *Store) GuardDirectory(check func() error) { s.guard.Store(&check) }

func (s *Store) checkDirectory() error {
	if check := s.guard.Load(); check != nil {
		return (*check)()
	}
	return nil
}
