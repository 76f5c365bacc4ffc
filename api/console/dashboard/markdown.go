package dashboard

import (
	"strings"

	"eucad/api/console/ui"
	"eucad/store/base/lazy"
)

// Text widgets get the common part of Markdown: headings, lists, code, emphasis and links. A template renders them, so
// tenants' text is escaped as on every other page, and parsing takes linear time.
var markdownTemplate = ui.Parse(`{{define "spans"}}{{range .}}
{{- if .URL}}<a href="{{.URL}}" rel="noreferrer">{{.Text}}</a>
{{- else if eq .Style "strong"}}<strong>{{.Text}}</strong>
{{- else if eq .Style "em"}}<em>{{.Text}}</em>
{{- else if eq .Style "code"}}<code>{{.Text}}</code>
{{- else}}{{.Text}}{{end}}{{end}}{{end}}
{{- range .}}
{{- if eq .Kind "heading"}}{{range .Lines}}<h3>{{template "spans" .}}</h3>{{end}}
{{- else if eq .Kind "list"}}<ul>{{range .Lines}}<li>{{template "spans" .}}</li>{{end}}</ul>
{{- else if eq .Kind "code"}}<pre>{{range .Lines}}{{template "spans" .}}{{"\n"}}{{end}}</pre>
{{- else}}<p>{{range .Lines}}{{template "spans" .}}{{"\n"}}{{end}}</p>{{end}}
{{- end}}`)

type block struct {
	Kind  string
	Lines [][]span
}

type span struct{ Text, Style, URL string }

var inline = lazy.Regexp(`\*\*([^*]+)\*\*|\*([^* ][^*]*)\*|` + "`([^`]+)`" +
	`|\[(?:button:(?:primary:)?)?([^][*` + "`" + `]+)\]\((https?://[^][()*\s` + "`" + `]+)\)`)

func parseMarkdown(text string) (blocks []block) {
	var fenced bool
	var open string // the kind of the block that the next line may continue
	for line := range strings.SplitSeq(text, "\n") {
		trimmed := strings.TrimSpace(line)
		mark, rest, _ := strings.Cut(trimmed, " ")
		kind, spans := "code", []span{{Text: line}}
		switch {
		case strings.HasPrefix(trimmed, "```"):
			fenced, open = !fenced, ""
			continue
		case fenced || strings.HasPrefix(trimmed, "|"): // a table keeps its columns
		case trimmed == "":
			open = ""
			continue
		case strings.Trim(mark, "#") == "" && rest != "":
			kind, spans = "heading", parseSpans(rest)
		case mark == "-" || mark == "*" || mark == "+":
			kind, spans = "list", parseSpans(rest)
		default:
			kind, spans = "paragraph", parseSpans(trimmed)
		}
		if kind != open {
			blocks, open = append(blocks, block{Kind: kind}), kind
		}
		last := &blocks[len(blocks)-1]
		last.Lines = append(last.Lines, spans)
	}
	return blocks
}

func parseSpans(line string) (spans []span) {
	end := 0
	for _, m := range inline().FindAllStringSubmatchIndex(line, -1) {
		group := func(n int) string { return line[max(m[2*n], 0):max(m[2*n+1], 0)] }
		s := span{Text: group(4), URL: group(5)}
		for n, style := range []string{"strong", "em", "code"} {
			if text := group(n + 1); text != "" {
				s = span{Text: text, Style: style}
			}
		}
		spans, end = append(spans, span{Text: line[end:m[0]]}, s), m[1]
	}
	return append(spans, span{Text: line[end:]})
}
