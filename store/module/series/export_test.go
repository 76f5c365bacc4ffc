package series

func (s *Store) SetMaxMemory(bytes int) { s.maxMemory = bytes }
func (s *Store) Memory() int            { return s.memory() }
