package application

import (
	"encoding/json"
	"encoding/xml"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/fxamacker/cbor/v2"

	"eucad/api/service/servicetest"
)

// A protocolClient sends requests that are written in JSON in any of the protocols, without the server's codecs. In a
// request, "@N" is the time N seconds after start.
type protocolClient struct {
	*servicetest.Client
	t        *testing.T
	protocol string
	start    time.Time
}

// inAllProtocols runs a test three times in one cloud, each time in a new account.
func inAllProtocols(t *testing.T, test func(c protocolClient)) {
	t.Parallel()
	site := servicetest.New(t)
	for _, protocol := range []string{"query", "json", "cbor"} {
		t.Run(protocol, func(t *testing.T) {
			account, err := site.AddAccount(t.Context(), protocol)
			site.Must(err)
			start := time.Now().Add(-time.Hour).Truncate(time.Hour)
			test(protocolClient{servicetest.RootOf(t, site.Cloud, account), t, protocol, start})
		})
	}
}

// convert replaces the times and integers in a document, and adds its leaves to a form.
func (c protocolClient) convert(path string, v any, form *[]string) any {
	switch typed := v.(type) {
	case map[string]any:
		for name, member := range typed {
			typed[name] = c.convert(path+"."+name, member, form)
		}
		return v
	case []any:
		for i, item := range typed {
			typed[i] = c.convert(fmt.Sprint(path, ".member.", i+1), item, form)
		}
		return v
	case float64:
		if typed == float64(int32(typed)) {
			v = int(typed)
		}
	case string:
		if offset, ok := strings.CutPrefix(typed, "@"); ok {
			seconds, _ := strconv.Atoi(offset)
			at := c.start.Add(time.Duration(seconds) * time.Second).UTC()
			v = map[string]any{"query": at.Format(time.RFC3339), "json": at.Unix(),
				"cbor": cbor.Tag{Number: 1, Content: at.Unix()}}[c.protocol]
		}
	}
	*form = append(*form, path[1:], fmt.Sprint(v))
	return v
}

// A reply has the leaves of a response by their members' names, in order.
type reply struct {
	protocolClient
	leaves map[string][]string
}

func (c protocolClient) call(action, members string) reply {
	c.t.Helper()
	var in, out any
	var form []string
	c.Site.Must(json.Unmarshal([]byte("{"+members+"}"), &in))
	in = c.convert("", in, &form)
	r := reply{c, map[string][]string{}}
	var response *servicetest.Response
	switch c.protocol {
	case "query":
		var root xmlNode
		c.Site.Must(xml.Unmarshal([]byte(c.Query("cloudwatch:"+action, form...).Body), &root))
		r.addXML("", root)
		return r
	case "json":
		body, _ := json.Marshal(in)
		response = c.JSON("cloudwatch:"+action, string(body))
		c.Site.Must(json.Unmarshal([]byte(response.Body), &out))
	case "cbor":
		body, _ := cbor.Marshal(in)
		response = c.REST("monitoring", http.MethodPost, "/service/GraniteServiceVersion20100801/operation/"+action,
			string(body), "Smithy-Protocol", "rpc-v2-cbor", "Content-Type", "application/cbor")
		c.Site.Must(cbor.Unmarshal([]byte(response.Body), &out))
	}
	r.add("", out)
	if code, _, failed := strings.Cut(response.Header.Get("X-Amzn-Query-Error"), ";"); failed {
		r.add("Code", code)
	}
	return r
}

type xmlNode struct {
	XMLName  xml.Name
	Text     string    `xml:",chardata"`
	Children []xmlNode `xml:",any"`
}

func (r reply) addXML(name string, n xmlNode) {
	if n.XMLName.Local != "member" {
		name = n.XMLName.Local
	}
	if name == "entry" {
		r.add(n.Children[0].Text, n.Children[1].Text)
	} else if n.Text != "" {
		r.add(name, n.Text)
	}
	for _, child := range n.Children {
		r.addXML(name, child)
	}
}

func (r reply) add(name string, v any) {
	switch typed := v.(type) {
	case map[any]any:
		for key, member := range typed {
			r.add(key.(string), member)
		}
	case map[string]any:
		for key, member := range typed {
			r.add(key, member)
		}
	case []any:
		for _, item := range typed {
			r.add(name, item)
		}
	case time.Time:
		r.add(name, typed.Unix())
	default:
		text := fmt.Sprint(v)
		if at, err := time.Parse(time.RFC3339, text); err == nil {
			text = fmt.Sprint(at.Unix())
		}
		if n, err := strconv.ParseFloat(text, 64); err == nil && strings.HasPrefix(name, "Timestamp") {
			text = fmt.Sprint("@", int64(n)-r.start.Unix())
		} else if err == nil {
			text = fmt.Sprint(n)
		}
		r.leaves[name] = append(r.leaves[name], text)
	}
}

// has checks members, such as "Values=1|2". Unless it names a Code, there must be none.
func (r reply) has(members ...string) reply {
	r.t.Helper()
	want := map[string]string{"Code": ""}
	for _, m := range members {
		name, values, _ := strings.Cut(m, "=")
		want[name] = values
	}
	for _, name := range slices.Sorted(maps.Keys(want)) {
		if got := strings.Join(r.leaves[name], "|"); got != want[name] {
			r.t.Errorf("%s = %q, want %q in %.600s", name, got, want[name], fmt.Sprint(r.leaves))
		}
	}
	return r
}

func (r reply) fails(code, text string) {
	r.t.Helper()
	if r.has("Code=" + code); !strings.Contains(fmt.Sprint(r.leaves), text) {
		r.t.Errorf("%v lacks %q", r.leaves, text)
	}
}

// put sends data of the namespace App. By default, each is of the metric m at start.
func (c protocolClient) put(data ...string) reply {
	c.t.Helper()
	const defaults = `{"MetricName": "m", "Timestamp": "@0", `
	return c.call("PutMetricData", `"Namespace": "App", "MetricData": [`+defaults+strings.Join(data, "}, "+defaults)+"}]")
}

const firstMinutes = `"StartTime": "@0", "EndTime": "@300", `

func (c protocolClient) statistics(members string) reply {
	c.t.Helper()
	return c.call("GetMetricStatistics", firstMinutes+`"Namespace": "App", "MetricName": "m", "Period": 60, `+members)
}

// data calls GetMetricData with queries, whose IDs are q0, q1 and so on by default.
func (c protocolClient) data(members string, queries ...string) reply {
	c.t.Helper()
	var list []string
	for i, q := range queries {
		list = append(list, fmt.Sprintf(`{"Id": "q%d", %s}`, i, q))
	}
	return c.call("GetMetricData", firstMinutes+members+`"MetricDataQueries": [`+strings.Join(list, ", ")+"]")
}

func metricStat(name, stat string, period int, more ...string) string {
	return fmt.Sprintf(`"MetricStat": {%s"Metric": {"Namespace": "App", "MetricName": %q}, "Stat": %q, "Period": %d}`,
		strings.Join(more, ""), name, stat, period)
}
