package usage

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"
	"time"

	"eucad/store/base/textfile"
)

// A day of 10,000 instances takes less than 5 MiB, though each has a name of its own, a volume, an address, and
// other traffic of each kind in each hour. A tenth of it is played.
func TestSheetsAreSmall(t *testing.T) {
	t.Parallel()
	const instances = 1000
	var l Ledger
	random := rand.New(rand.NewPCG(1, 2))
	for n := range 3 * instances {
		id, kind := strconv.Itoa(n), Kind{What: []string{Instance, Volume, Address}[n/instances]}
		l.Note(Event{ID: id, Kind: kind, N: 8})
		l.Note(Event{ID: id, Op: Tagged, Key: "Name", Value: fmt.Sprintf("web-%x", n%instances*2654435761)})
	}
	for hour := range int64(24) {
		for n := range 4 * instances {
			kind := Kind{What: Traffic, State: strconv.Itoa(n % 4)}
			l.Note(Event{ID: strconv.Itoa(n / 4), Op: Takes, Kind: kind, N: random.Int64N(64 << 20)})
		}
		l.Pass(Moment{At: (hour + 1) * 3600e3, Wall: (hour + 1) * 3600e3})
	}
	var sheet Sheet
	sheet.Add(l.Close()[Day{}])
	b, err := Pack(&sheet)
	size := float64(len(b)) * 10_000 / instances / (1 << 20)
	if t.Logf("%.2f MiB", size); err != nil || size >= 5 {
		t.Errorf("that is too much; %v", err)
	}
}

// What is held is booked to the hours and days in which it was.
func TestHours(t *testing.T) {
	l := Ledger{Now: Moment{Wall: dayMS - hourMS/4}}
	l.Note(Event{ID: "vol-1", Kind: Kind{What: Volume}, N: 8})
	l.Pass(Moment{At: 2 * hourMS, Wall: l.Now.Wall + 2*hourMS})
	got := map[string]float64{}
	for day, sheet := range l.Close() {
		sheet.Each(day, time.Time{}, time.Now(), func(u Use) { got[u.Hour.Format("2 15")] += u.Amount })
	}
	if want := map[string]float64{"1 23": 2, "2 00": 8, "2 01": 6}; !maps.Equal(got, want) {
		t.Errorf("GiB-hours = %v, want %v", got, want)
	}
}

const prices = `{"Prices": [{"What": "instance", "Type": "t3.*", "Price": 1}, {"What": "instance", "Price": 2},
	{"What": "traffic", "State": "*-out", "Zone": "a", "Price": 3}]}`

func TestPrices(t *testing.T) {
	p, err := parsePrices(textfile.File{Text: prices})
	if err != nil {
		t.Fatal(err)
	}
	for kind, want := range map[Kind]float64{
		{What: Instance, Type: "t3.nano", State: Running}: 1, {What: Instance, Type: "m5.large", State: Running}: 2,
		{What: Instance, State: "stopped"}: 0, {What: Traffic, Zone: "a", State: "zones-out"}: 3, {What: Traffic}: 0,
	} {
		if got := p.Of(kind); got != want {
			t.Errorf("%+v costs %g, want %g", kind, got, want)
		}
	}
	for _, bad := range [][2]string{{"traffic", "trafic"}, {"t3.*", "t3["}, {"3}", "-3}"}, {"Zone", "Region"}} {
		if _, err := parsePrices(textfile.File{Text: strings.Replace(prices, bad[0], bad[1], 1)}); err == nil {
			t.Errorf("%s is taken", bad[1])
		}
	}
}
