package trace

import (
	"cmp"
	"context"
	"crypto/sha256"
	"io"
	"math"
	"os"
	"time"

	"eucad/store/base/textfile"
	"eucad/store/sql/sqlite"
)

// Azure's packing trace gives sizes as shares of a machine whose size is not published. These are assumed.
const packingCPUs, packingMemoryMiB = 96, 384 << 10

// readPacking reads Azure's 2020 trace for packing, which is an SQLite database.
func readPacking(ctx context.Context, path string, r *Reader) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	defer f.Close()
	whole := textfile.Position{File: path}
	magic := make([]byte, len(sqliteMagic))
	if _, err := io.ReadFull(f, magic); err != nil || string(magic) != sqliteMagic {
		return whole.Errorf("not an SQLite database; unpack the download and name the .sqlite file in it")
	}
	hash := sha256.New()
	hash.Write(magic)
	if _, err := io.Copy(hash, f); err != nil {
		return err
	}
	r.SHA256 = hash.Sum(nil)
	db, err := sqlite.Open(path, time.Second)
	if err != nil {
		return whole.Errorf("%w", err)
	}
	defer db.Close()
	sizes, err := packingSizes(db)
	if err == nil {
		err = packingVMs(ctx, db, sizes, r)
	}
	if err != nil {
		return whole.Errorf("%w", err)
	}
	r.note(0, "sizes in this format are shares of a machine, which is taken to have 96 vCPUs and 384 GiB")
	return nil
}

// packingSizes returns the size of each VM type. A type has one for each kind of machine that runs it. The machine
// that runs the most types is preferred, so that most sizes are comparable.
func packingSizes(db *sqlite.Conn) (map[string]Size, error) {
	rows, err := db.Query(`SELECT vmTypeId, core, memory FROM vmType
		JOIN (SELECT machineId, COUNT(*) AS types FROM vmType GROUP BY machineId) USING (machineId)
		ORDER BY types DESC, machineId`)
	if err != nil {
		return nil, err
	}
	defer rows.Close()
	sizes := map[string]Size{}
	for rows.Next() {
		var id, cores, memory string
		if err := rows.Scan(&id, &cores, &memory); err != nil {
			return nil, textfile.Position{File: "table vmType"}.Errorf("%w", err)
		}
		if _, known := sizes[id]; known {
			continue
		}
		t := text{Position: textfile.Position{File: "vmTypeId " + id}}
		part := func(column, share string, of float64) int {
			return max(1, int(math.Ceil(t.number(column, share, 0, 100)*of-1e-3))) // shares such as 1/48 are rounded
		}
		sizes[id] = Size{CPUs: part("core", cores, packingCPUs), MemoryMiB: part("memory", memory, packingMemoryMiB)}
		if t.err != nil {
			return nil, t.err
		}
	}
	return sizes, rows.Err()
}

func packingVMs(ctx context.Context, db *sqlite.Conn, sizes map[string]Size, r *Reader) error {
	rows, err := db.Query(`SELECT IFNULL(vmId, ''), IFNULL(tenantId, ''), IFNULL(vmTypeId, ''), IFNULL(priority, ''),
		IFNULL(starttime, ''), IFNULL(endtime, '') FROM vm`)
	if err != nil {
		return err
	}
	defer rows.Close()
	for rows.Next() {
		var vm VM
		var vmType, priority, start, end string
		if err := cmp.Or(rows.Scan(&vm.ID, &vm.Account, &vmType, &priority, &start, &end), ctx.Err()); err != nil {
			return err
		}
		t := text{Position: textfile.Position{File: "vmId " + vm.ID}}
		const day = 86400
		days := func(column, s string) time.Duration {
			return duration(day * t.number(column, s, -maxSeconds/day, maxSeconds/day))
		}
		size, known := sizes[vmType]
		if !known {
			t.fail("vmTypeId %.40q is not in the table vmType", vmType)
		}
		vm.CPUs, vm.MemoryMiB, vm.Spot = size.CPUs, size.MemoryMiB, t.whole("priority", priority, 0, 1) == 1
		// Of the VMs from before day 0, the trace has only those that lived until then.
		started := days("starttime", start)
		vm.Arrival, vm.Lifetime = max(started, 0), Forever
		if end != "" {
			ended := days("endtime", end)
			if ended < started {
				t.fail("endtime is before starttime")
			}
			vm.Lifetime = max(ended-vm.Arrival, 0)
		}
		if err := cmp.Or(t.err, r.add(vm, r.Len())); err != nil {
			return err
		}
	}
	return rows.Err()
}
