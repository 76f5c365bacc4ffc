package rds

import (
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"eucad/api/rds/wire"
	"eucad/store/module/rds"
)

// requestOf would silently drop a member that a newer model adds.
func TestRequestHasEveryMember(t *testing.T) {
	readByHandlers := []string{"Identifier", "ResourceId", "BackupsArn", "Time"}
	for _, in := range []any{wire.CreateDBInstanceInput{}, wire.CreateDBInstanceReadReplicaInput{},
		wire.ModifyDBInstanceInput{}, wire.PromoteReadReplicaInput{}, wire.RestoreDBInstanceFromDBSnapshotInput{},
		wire.RestoreDBInstanceToPointInTimeInput{}, wire.CreateDBClusterInput{}, wire.ModifyDBClusterInput{},
		wire.RestoreDBClusterFromSnapshotInput{}, wire.RestoreDBClusterToPointInTimeInput{}} {
		for f := range reflect.TypeOf(in).Fields() {
			own, _ := reflect.TypeFor[request]().FieldByName(f.Name)
			if own.Type != f.Type && f.Tag.Get("unsupported")+f.Tag.Get("ignored") == "" &&
				!slices.ContainsFunc(readByHandlers, func(end string) bool { return strings.HasSuffix(f.Name, end) }) {
				t.Errorf("request lacks %T.%s", in, f.Name)
			}
		}
	}
}

func FuzzWindows(f *testing.F) {
	f.Add("23:45-00:15", "")
	f.Add("", "Sun:23:00-Mon:22:30")
	f.Add("03:00-06:00", "mon:00:00-mon:03:00")
	f.Fuzz(func(t *testing.T, backup, maintenance string) {
		var d rds.Database
		in := &wire.ModifyDBInstanceInput{PreferredBackupWindow: &backup, PreferredMaintenanceWindow: &maintenance}
		if err := setWindows(&d, requestOf(in)); err != nil {
			if backup == "" && strings.Contains(err.Error(), "overlap") {
				t.Errorf("the chosen backup window overlaps: %v", err)
			}
			return
		}
		for period, w := range map[time.Duration]rds.Window{rds.Day: d.BackupWindow, rds.Week: d.Maintenance} {
			var again rds.Window
			if err := parseWindow(&again, new(formatWindow(w, period)), period); err != nil || again != w {
				t.Errorf("%+v is shown as %s, which is %+v, %v", w, formatWindow(w, period), again, err)
			}
		}
	})
}
