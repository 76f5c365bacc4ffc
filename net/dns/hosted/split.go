package hosted

// Split returns changes that together equal d, each with about limit bytes of text. They share no map with d.
func (d *Data) Split(limit int) []Data {
	const overhead = 300 // bytes of an entry's key and small fields
	parts, used := []Data{{Site: d.Site}}, 0
	room := func(size int) *Data {
		if used >= limit {
			parts, used = append(parts, Data{}), 0
		}
		used += overhead + size
		return &parts[len(parts)-1]
	}
	for id, z := range d.Zones { // before their sets
		size := 0
		if z != nil {
			size = len(z.Name) + length(z.Vpcs)
		}
		put(&room(size).Zones, id, z)
	}
	for zone, sets := range d.Sets {
		for id, s := range sets {
			size := len(id)
			if s != nil {
				size += len(s.Name) + length(s.Values)
			}
			part := room(size)
			if part.Sets[zone] == nil {
				put(&part.Sets, zone, Sets{})
			}
			part.Sets[zone][id] = s
		}
	}
	for name, b := range d.Balancers {
		put(&room(0).Balancers, name, b)
	}
	for name, db := range d.Databases {
		put(&room(0).Databases, name, db)
	}
	for name, h := range d.Hosts {
		put(&room(0).Hosts, name, h)
	}
	for id, c := range d.Checks {
		size := 0
		if c != nil {
			size = len(c.Host) + len(c.Path) + len(c.Search) + length(c.Children)
		}
		put(&room(size).Checks, id, c)
	}
	return parts
}

func length(texts []string) (n int) {
	for _, s := range texts {
		n += len(s) + len(`"",`)
	}
	return n
}

func put[K comparable, V any](m *map[K]V, key K, v V) {
	if *m == nil {
		*m = map[K]V{}
	}
	(*m)[key] = v
}
