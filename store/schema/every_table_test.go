package schema

import (
	"context"
	"net/netip"
	"reflect"
	"regexp"
	"slices"

	"eucad/store"
)

// Deleting a row of such a table revokes or withdraws something.
var revocableTable = regexp.MustCompile(`account$|action|alarm|association|credential|device$|domain|endpoint|entity|` +
	`grant|key|listener|login|peering|permission|policy|provider|rule|schedule|session|share|subscription|token`)

// A table is a *store.Table of any row type. Each account has one row in it.
type table struct {
	reflect.Value
	kind store.Kind
	row  reflect.Type
}

func allTables(modules []store.Module) (all []table) {
	tables := []store.AnyTable{store.Accounts, store.AccessKeys}
	for _, m := range modules {
		tables = append(tables, m.Tables...)
	}
	for _, t := range tables {
		v := reflect.ValueOf(t)
		all = append(all, table{v, v.Elem().FieldByName("Kind").Interface().(store.Kind), v.MethodByName("Put").Type().In(2)})
	}
	return all
}

func (t table) call(ctx context.Context, tx store.Tx, method string, arg reflect.Value) ([]reflect.Value, error) {
	out := t.MethodByName(method).Call([]reflect.Value{reflect.ValueOf(ctx), reflect.ValueOf(tx), arg})
	err, _ := out[len(out)-1].Interface().(error)
	return out, err
}

// identifier matches the fields that name a row or its parent.
var identifier = regexp.MustCompile(`^(ID|ARN|Name|Account|(Account|Key|Site|Stack|Template|User|Vpc|Zone)ID|` +
	`TopicARN|Balancer|Group|Listener|Node|Policy|Rule|URL|Zone)$`)

// newRow returns a row in which each identifier is the account's ID, so that all references are valid.
func (t table) newRow(account string) reflect.Value {
	row := reflect.New(t.row).Elem()
	eachField(t.row, "", nil, func(_ string, f reflect.StructField) {
		if f.Type.Kind() == reflect.String && identifier.MatchString(f.Name) {
			row.FieldByIndex(f.Index).SetString(account)
		} else if f.Name == "IP" {
			row.FieldByIndex(f.Index).Set(reflect.ValueOf(netip.AddrFrom4([4]byte{10, 0, 0, account[len(account)-1]})))
		}
	})
	return row
}

func eachField(t reflect.Type, prefix string, index []int, visit func(path string, f reflect.StructField)) {
	for f := range t.Fields() {
		if f.Index = slices.Concat(index, f.Index); f.IsExported() {
			visit(prefix+"."+f.Name, f)
			if f.Type.Kind() == reflect.Struct {
				eachField(f.Type, prefix+"."+f.Name, f.Index, visit)
			}
		}
	}
}
