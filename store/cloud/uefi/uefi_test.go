package uefi

import (
	"bytes"
	"encoding/base64"
	"errors"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"eucad/scripts/tier"
)

var sample = []Variable{
	{Name: "PK", GUID: Global, Attributes: KeyAttributes, Data: []byte("key"), Time: [16]byte{0xe8, 7, 1, 1}},
	{Name: "Größe", GUID: GUID{1}, Attributes: 7, Data: []byte{1}},
	{Name: "Own", GUID: GUID{2}, Attributes: KeyAttributes, Data: []byte("xy"), Signer: bytes.Repeat([]byte{9}, 32)},
}

var text = base64.StdEncoding.EncodeToString

// flashOf returns a small flash image with these records.
func flashOf(records []byte) []byte {
	header := make([]byte, 72)
	copy(header[volumeSignatureAt:], "_FVH")
	header[volumeHeaderAt] = 72
	return slices.Concat(header, authenticatedStore[:], appendSizes(nil, storeHeaderSize+len(records), 0, 0), records)
}

func TestBadData(t *testing.T) {
	good, list := MarshalEC2(sample), marshalList(sample)
	for want, data := range map[string]string{
		"longer than":   strings.Repeat("A", MaxText+4),
		"not Base64":    "?",
		"begin with":    text([]byte("something else")),
		"checksum":      text(good[:len(good)-1]),
		"truncated":     text(wrap(list[:len(list)-1], nil)),
		"twice":         text(MarshalEC2(slices.Concat(sample, sample))),
		"variable name": text(MarshalEC2([]Variable{{Name: "PK\x00"}})),
		"224 KiB":       text(MarshalEC2([]Variable{{Name: "a", Data: make([]byte, maxVariables)}})),
		"4096 KiB":      text(wrap(make([]byte, maxFlash+1), nil)),
	} {
		if _, err := Decode(data); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("Decode = %v, want an error with %q", err, want)
		}
	}
}

func TestPresetDictionary(t *testing.T) {
	path := filepath.Join(t.TempDir(), "dict.v0")
	defer func(old []string) { dictionaries = old }(dictionaries)
	dictionaries = []string{path}
	dictionary := marshalList(sample[:2])
	data := text(wrap(marshalList(sample), dictionary))
	if _, err := Decode(data); !errors.Is(err, ErrNoDictionary) {
		t.Errorf("without the dictionary, Decode = %v", err)
	}
	if err := os.WriteFile(path, dictionary, 0o600); err != nil {
		t.Fatal(err)
	}
	stored, err := Decode(data)
	dictionaries = nil // as on a node
	if got, perr := ParseSaved(stored); !reflect.DeepEqual(got, sample) {
		t.Errorf("got %v (%v, %v), want %v", got, err, perr, sample)
	}
}

func TestInterruptedUpdate(t *testing.T) {
	record := func(value string, state byte) []byte {
		b := appendRecord(nil, Variable{Name: "a", Data: []byte(value)})
		b[2] = state
		return b
	}
	for want, records := range map[string][][]byte{
		"old":   {record("old", stateReplacing), record("unfinished", 0x7f)},
		"new":   {record("old", stateReplacing), record("new", stateAdded)},
		"later": {record("deleted", 0x3c), record("torn", erased)[:60], record("later", stateAdded)},
	} {
		if got, err := ParseFlash(flashOf(slices.Concat(records...))); len(got) != 1 || string(got[0].Data) != want {
			t.Errorf("got %v (%v), want %q", got, err, want)
		}
	}
}

func TestVendorKeys(t *testing.T) {
	if _, err := FindFirmware(); err != nil {
		tier.Missing(t, "%v", err)
	}
	keys, err := VendorKeys()
	trusts := slices.ContainsFunc(keys, func(v Variable) bool {
		return v.Name == "db" && bytes.Contains(v.Data, []byte("Microsoft"))
	})
	if len(keys) != 4 || !trusts {
		t.Errorf("got %d variables (%v); db has Microsoft's certificates: %t", len(keys), err, trusts)
	}
}

// Whatever the API accepts survives the way through a flash image.
func FuzzList(f *testing.F) {
	f.Add(marshalList(sample))
	f.Fuzz(func(t *testing.T, list []byte) {
		want, err := parseList(list)
		if err != nil {
			return
		}
		flash, err := FillFlash(flashOf(make([]byte, 8*len(list)+200)), want)
		got, perr := ParseFlash(flash)
		if err != nil || perr != nil || !bytes.Equal(marshalList(got), marshalList(want)) {
			t.Errorf("got %v (%v, %v), want %v", got, err, perr, want)
		}
	})
}

func FuzzFlash(f *testing.F) {
	f.Add(flashOf(flashRecords(sample)))
	f.Fuzz(func(t *testing.T, flash []byte) {
		vars, _ := ParseFlash(flash)
		for _, v := range vars {
			if !bytes.Contains(flash, v.Data) {
				t.Errorf("%q has data that the image lacks", v.Name)
			}
		}
	})
}
