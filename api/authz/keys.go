package authz

import "strings"

// A Key is a condition key with its values.
type Key struct {
	Name   string
	Values []string
}

// Keys are condition keys. Their names are not case-sensitive.
type Keys []Key

// Add adds values to a key. Tags whose names differ only in case therefore make one key, as on AWS.
func (k *Keys) Add(name string, values ...string) {
	for i := range *k {
		if key := &(*k)[i]; strings.EqualFold(key.Name, name) {
			key.Values = append(key.Values[:len(key.Values):len(key.Values)], values...)
			return
		}
	}
	*k = append(*k, Key{name, values})
}

// AddIfSet adds a value unless it is empty.
func (k *Keys) AddIfSet(name, value string) {
	if value != "" {
		k.Add(name, value)
	}
}

// AddRequestTag adds a tag that the request sets, as aws:RequestTag and aws:TagKeys.
func (k *Keys) AddRequestTag(key, value string) {
	k.Add("aws:RequestTag/"+key, value)
	k.Add("aws:TagKeys", key)
}

// Find returns the values of a key, and whether it is there.
func (k Keys) Find(name string) ([]string, bool) {
	for i := range k {
		if strings.EqualFold(k[i].Name, name) {
			return k[i].Values, true
		}
	}
	return nil, false
}
