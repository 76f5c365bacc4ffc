package instance

import (
	"cmp"

	"al.essio.dev/pkg/shellescape"

	"eucad/api/console/page"
	"eucad/api/console/ui"
	"eucad/api/ec2/wire"
	"eucad/api/query"
)

const getPassword = "ec2:GetPasswordData"

func isWindows(platform *string) bool { return query.Val(platform) == "windows" }

// keyTypeFor returns the type of a new key pair for an image. Only RSA can encrypt a Windows password.
func keyTypeFor(r *page.Request, image string) string {
	if m := imageOf(r, &wire.Instance{ImageId: &image}); m != nil && isWindows(m.Platform) {
		return "rsa"
	}
	return "ed25519"
}

func connectToWindows(r *page.Request, i *wire.Instance) ui.Section {
	host := cmp.Or(query.Val(i.PublicIpAddress), query.Val(i.Ipv6Address), query.Val(i.PrivateIpAddress))
	return ui.Section{Title: "Connect",
		Actions: []ui.Action{r.Action("Get Windows password", linkTo(i).URL+"/password", getPassword)},
		Body: []ui.Component{ui.Code{Label: "Remote Desktop", Text: host},
			ui.Paragraph("A security group must allow TCP port 3389 from your address. You can also use the Screen tab.")}}
}

// The input is in no form, so that the private key is never sent.
var decryptPassword = ui.Parse(`<div class="field"><label for="private-key">Private key</label>
<input type="file" id="private-key" data-encrypted="{{.}}"></div>
<p id="password" role="status"></p>`)

func windowsPassword(r *page.Request) (*ui.Page, error) {
	i, err := fromPath(r)
	if err != nil {
		return nil, err
	}
	p := &ui.Page{Title: "Windows password", Parent: linkTo(i)}
	out, err := r.Call[wire.GetPasswordDataOutput](&wire.GetPasswordDataInput{InstanceId: i.InstanceId})
	switch {
	case err != nil:
		p.Body = []ui.Component{ui.Failed(err)}
	case query.Val(out.PasswordData) == "":
		p.Body = []ui.Component{ui.Empty{Text: "The instance has not reported a password. That takes a key pair, " +
			"a launch agent such as EC2Launch, and a few minutes."}}
	default:
		p.Intro = "Choose the private key of the instance's key pair. It does not leave your browser."
		p.Scripts = []string{"password.js"}
		p.Body = []ui.Component{ui.Custom{Template: decryptPassword, Data: *out.PasswordData},
			ui.Code{Label: "Or use the AWS CLI", Text: "aws ec2 get-password-data --instance-id " + *i.InstanceId +
				" --priv-launch-key " + shellescape.Quote("./"+query.Val(i.KeyName)+".pem")}}
	}
	return p, nil
}
