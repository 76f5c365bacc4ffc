package lookup

import (
	"cmp"
	"fmt"
	"net/url"
	"reflect"
	"time"
)

// Encode adds a wire type to the parameters of a Query API, below a name. It lets a form send back the settings that it
// does not show. item comes between the name of a list and an index: "." in EC2, and ".member." elsewhere.
func Encode(params url.Values, name, item string, value any) {
	v := reflect.Indirect(reflect.ValueOf(value))
	if !v.IsValid() {
		return
	}
	switch t, isTime := v.Interface().(time.Time); {
	case isTime:
		params.Set(name, t.Format(time.RFC3339))
	case v.Kind() == reflect.Struct:
		for i := range v.NumField() {
			f := v.Type().Field(i)
			Encode(params, name+"."+cmp.Or(f.Tag.Get("name"), f.Name), item, v.Field(i).Interface())
		}
	case v.Kind() == reflect.Slice:
		for i := range v.Len() {
			Encode(params, fmt.Sprint(name, item, i+1), item, v.Index(i).Interface())
		}
	default:
		params.Set(name, fmt.Sprint(v.Interface()))
	}
}
