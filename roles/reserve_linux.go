package roles

import (
	"os"

	"eucad/roles/config"
	"eucad/store/backup"
	"eucad/store/sql/sqlite"
)

// The store needs the larger reserve, because one call can delete thousands of its rows.
var (
	storeReserve = sqlite.ReserveSize{Share: 16, Max: 64 << 20}
	otherReserve = sqlite.ReserveSize{Share: 64, Max: 32 << 20}
)

// keepReserves gives each SQLite database of a front end a reserve for a full disk.
func keepReserves(c config.Config) (stop func()) {
	files := backup.Databases(c.Dir)
	var stops []func()
	for _, part := range files.Parts() {
		if c.Database != "" {
			os.Remove(part.File + sqlite.ReserveSuffix) // it has one if the cloud has moved to PostgreSQL
			continue
		}
		size := otherReserve
		if part.File == files.Store {
			size = storeReserve
		}
		stops = append(stops, sqlite.KeepReserve(part.File, size))
	}
	return func() {
		for _, stop := range stops {
			stop()
		}
	}
}
