package series

func (s *Store) SetMaxMemory(bytes int) { s.maxMemory = bytes }
func (s *Store) SetMaxApplied(sets int) { s.maxApplied = sets }
func (s *Store) Memory() int            { return s.size }

// BlockRow returns the row that version 0.11.0 writes to the journal for a sample.
func BlockRow(s Sample) []byte {
	var e encoder
	var b block
	for _, m := range s.Measures {
		b.column(m.Name, m.Unit).add(s.Time.Unix(), m.Stats)
	}
	for _, r := range s.Resources {
		e = e.text(r.account).text(r.namespace).dimensions(r.dimensions).bytes(b.encode())
	}
	return e
}
