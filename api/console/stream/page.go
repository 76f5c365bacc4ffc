package stream

import (
	"cmp"
	"fmt"
	"net"
	"net/url"

	"golang.org/x/crypto/ssh"

	"eucad/api/connect"
	"eucad/api/console/page"
	"eucad/api/console/ui"
	"eucad/api/ec2/wire"
	"eucad/api/query"
	"eucad/hyper/attach"
	"eucad/store/cloud"
)

// viewer is the markup that static/stream.js works with.
var viewer = ui.Parse(`<section id="stream" class="stream" data-url="{{.URL}}" data-state="waiting"
  aria-label="{{.Label}}"{{if .Resize}} data-resize="true"{{end}}>
  <div class="heading">
    <p id="stream-status" role="status">Connecting…</p>
    <div class="actions">
      <button type="button" id="reconnect" class="primary" hidden>Connect again</button>
      {{- if .Screen}}<button type="button" id="ctrl-alt-del" disabled>Send Ctrl+Alt+Del</button>{{end}}
    </div>
  </div>
  <noscript><p>This page needs JavaScript.</p></noscript>
  <div id="display" class="display{{if .Screen}} screen{{end}}"></div>
  <p id="stream-help" class="help" tabindex="-1">All keys, including Tab, go to the instance.
    Press <kbd>Ctrl</kbd>+<kbd>]</kbd> to move on to the rest of this page.
    {{- if not .Screen}} If there is no prompt, press Enter.{{end}}</p>
</section>`)

type viewerData struct {
	URL, Label string
	Screen     bool
	Resize     bool // the other end takes the terminal's size
}

func pageURL(id, port string) string { return "/instances/" + url.PathEscape(id) + "/" + port }

func (s *server) show(r *page.Request, port string) (*ui.Page, error) {
	id := r.PathValue("id")
	if cloud.CheckID("i", id) != nil {
		return nil, page.ErrNotFound
	}
	name, state, err := describe(r, id)
	if err != nil && !ui.Denied(err) { // connecting needs no other permission
		return nil, err
	}
	p := &ui.Page{Title: cmp.Or(name, id), Parent: ui.Link("Instances", "/instances"), Tabs: ui.InstanceTabs(id)}
	switch {
	case isGone(state):
		p.Body = []ui.Component{ui.Empty{Text: goneText,
			Actions: []ui.Action{r.Action("Launch instance", "/instances/launch", "ec2:RunInstances")}}}
	case port == shellPort:
		return p, s.showShell(r, p, id)
	case !r.May(connect.Action):
		p.Body = []ui.Component{ui.Notice{Tone: ui.Warning, Title: "Not allowed",
			Text: "To connect to an instance, you need the permission " + connect.Action + "."}}
	case isTurnedOff(r):
		turnOn := r.Action("Turn on and connect", pageURL(id, port)+"/enable", "ec2:EnableSerialConsoleAccess")
		p.Body = []ui.Component{ui.Empty{Actions: []ui.Action{turnOn.As(ui.Primary).Immediate()},
			Text: "Serial console access is off for this account. Turn it on to let permitted users connect to " +
				"the serial consoles and screens of its instances."}}
	case port == attach.Screen:
		p.Scripts, p.Styles = []string{"screen.js"}, []string{"stream.css"}
		p.Body = []ui.Component{ui.Custom{Template: viewer, Data: viewerData{pageURL(id, port), "Screen", true, false}}}
	default:
		addTerminal(p, viewerData{URL: pageURL(id, port), Label: "Serial console"})
		p.Body = append(p.Body, s.sshSection(r, id))
	}
	return p, nil
}

func addTerminal(p *ui.Page, data viewerData) {
	p.Scripts, p.Styles = []string{"serial.js"}, []string{"vendor/xterm/xterm.css", "stream.css"}
	p.InlineStyles = true // xterm.js creates style elements and attributes, and takes no nonce
	p.Body = append(p.Body, ui.Custom{Template: viewer, Data: data})
}

const goneText = "The instance is terminated, so there is nothing to connect to."

func isGone(state string) bool {
	return state == string(cloud.ShuttingDown) || state == string(cloud.Terminated)
}

// describe returns an instance's Name tag and state.
func describe(r *page.Request, id string) (name, state string, err error) {
	out, err := r.Call[wire.DescribeInstancesOutput](&wire.DescribeInstancesInput{InstanceIds: []string{id}})
	if err != nil {
		return "", "", err
	}
	if len(out.Reservations) == 0 || len(out.Reservations[0].Instances) == 0 {
		return "", "", page.ErrNotFound
	}
	i := &out.Reservations[0].Instances[0]
	for _, t := range i.Tags {
		if query.Val(t.Key) == "Name" {
			name = query.Val(t.Value)
		}
	}
	return name, query.Val(query.Val(i.State).Name), nil
}

// isTurnedOff is false if the setting cannot be read. The request for a ticket then reports it.
func isTurnedOff(r *page.Request) bool {
	out, err := r.Call[wire.GetSerialConsoleAccessStatusOutput](&wire.GetSerialConsoleAccessStatusInput{})
	return err == nil && !query.Val(out.SerialConsoleAccessEnabled)
}

func enable(r *page.Request, port string) (page.Outcome, error) {
	return page.Outcome{URL: pageURL(r.PathValue("id"), port)}, r.Exec(&wire.EnableSerialConsoleAccessInput{})
}

func (s *server) sshSection(r *page.Request, id string) ui.Section {
	const title = "Connect with SSH"
	if s.SSHAddress == nil {
		return ui.Box(title, ui.Paragraph("This cloud does not serve serial consoles over SSH. "+
			"Its operator can turn that on with --serial-ssh."))
	}
	host, port, _ := net.SplitHostPort(s.SSHAddress.String())
	if net.ParseIP(host).IsUnspecified() {
		host = (&url.URL{Host: r.Host}).Hostname()
	}
	commands := fmt.Sprintf("aws ec2-instance-connect send-serial-console-ssh-public-key \\\n"+
		"    --instance-id %s --ssh-public-key file://$HOME/.ssh/id_ed25519.pub\n"+
		"ssh -p %s %s@%s", id, port, id+connect.UserSuffix, host)
	return ui.Box(title,
		ui.Code{Label: "Push your public key, and connect within 60 seconds", Text: commands},
		ui.Details{{Label: "Host key (Ed25519)", Value: ui.Mono(ssh.FingerprintSHA256(s.SSHHostKey))}})
}
