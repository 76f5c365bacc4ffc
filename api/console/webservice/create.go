package webservice

import (
	"cmp"
	_ "embed"
	"encoding/base64"
	"errors"
	"net/netip"
	"strconv"
	"strings"

	cfn "eucad/api/cloudformation/wire"
	"eucad/api/console/lookup"
	"eucad/api/console/page"
	"eucad/api/console/stack"
	"eucad/api/console/ui"
	"eucad/api/ec2/action"
	"eucad/api/ec2/wire"
	"eucad/api/query"
)

var (
	//go:embed template.yaml
	template string

	// server needs no package, because a cloud may have no internet access. Distributions' cloud images have Python.
	//
	//go:embed server.sh
	server string
)

func createForm(r *page.Request) (*ui.Page, error) {
	p := &ui.Page{Title: "Create web service", Parent: parent}
	imageChoice, images, err := lookup.ImageField(r, r.PostForm.Get("ImageId"))
	if err != nil {
		return nil, err
	}
	if imageChoice.Type == ui.Select && len(images) == 0 {
		p.Body = []ui.Component{lookup.NoImages(r)}
		return p, nil
	}
	image := query.Val(lookup.FindImage(images, imageChoice.Value))
	kind, typeErr := lookup.TypeField(r, query.Val(image.Architecture), query.Val(image.VirtualizationType))
	profile, profileErr := lookup.ProfileField(r)
	vpc, vpcErr := lookup.VpcField(r, "The ID of a VPC.")
	subnets, subnetsErr := lookup.SubnetsField(r, lookup.Entered(r, vpc))
	script, port := lookup.UserDataField, lookup.Integer("Port", "Server port", 80)
	script.Value, script.Help = server, "It runs as root at an instance's first boot. This one starts a small web server."
	port.Help = "Where your server listens. The load balancer takes requests on port 80."
	grace := lookup.Integer("GracePeriod", "Grace period in seconds", 600) // an emulated guest can boot for minutes
	grace.Help = "An instance that fails its health checks is replaced, but not before it has run this long."
	least, target := lookup.Integer("MinSize", "Minimum instances", 2),
		lookup.Integer("TargetValue", "Target CPU load in percent", 60)
	target.Help = "Instances are added and removed to keep this average."
	least.Heading, vpc.Heading = "Scaling", "Network"
	subnets.Help = cmp.Or(subnets.Help, "Choose one in each zone to use, and two zones if the cloud has several.")
	p.Intro = "This creates a load balancer, an Auto Scaling group, a launch template and their security groups, " +
		"as one CloudFormation stack. With the defaults, it answers HTTP requests as soon as its instances have booted."
	p.Form = &ui.Form{Submit: "Create", Permission: "cloudformation:CreateStack", Dynamic: true, Fields: []ui.Field{
		{Name: "StackName", Label: "Name", Required: true, Causes: []string{"AlreadyExists"},
			Help: "Letters, digits and hyphens, starting with a letter."},
		imageChoice, kind, script, port,
		{Name: "HealthCheckPath", Label: "Health check path", Value: "/", Required: true,
			Help: "An instance gets requests while it answers this path with the status 200."},
		grace, profile, least, lookup.Integer("MaxSize", "Maximum instances", 4), target, vpc, subnets,
		{Name: "Scheme", Label: "Scheme", Type: ui.Radios, Value: "internet-facing", Options: []ui.Option{
			{Value: "internet-facing", Label: "Internet-facing: public addresses"},
			{Value: "internal", Label: "Internal: private addresses only"}}},
		{Name: "Clients", Label: "Allow requests from", Value: "0.0.0.0/0", Required: true,
			Help: "An IPv4 range. The default admits everyone who can reach the addresses."}}}
	p.Body = []ui.Component{lastingVolumes(&image)}
	return p, errors.Join(typeErr, profileErr, vpcErr, subnetsErr)
}

// lastingVolumes warns of an image's volumes that are not deleted with their instance. It is nil if there are none.
func lastingVolumes(image *wire.Image) ui.Component {
	var devices []string
	for _, m := range image.BlockDeviceMappings {
		if m.Ebs != nil && !query.Val(m.Ebs.DeleteOnTermination) {
			devices = append(devices, *m.DeviceName)
		}
	}
	if devices == nil {
		return nil
	}
	return ui.Notice{Tone: ui.Warning, Title: "This image keeps " + strings.Join(devices, ", ") + " after termination",
		Text: "Each instance leaves such a volume behind when it is replaced, or when you delete the service. " +
			"The volumes have the service's name, and count towards your usage until you delete them."}
}

// check finds the mistakes that would otherwise fail the stack, after the form's input is gone.
func check(r *page.Request) error {
	number := func(field string) int {
		n, err := strconv.Atoi(r.Value(field))
		if err != nil {
			return -1
		}
		return n
	}
	clients, _ := netip.ParsePrefix(r.Value("Clients"))
	// The resources' names begin with the stack's, and EC2 and Elastic Load Balancing reserve these two prefixes.
	prefix, _, _ := strings.Cut(strings.ToLower(r.Value("StackName")), "-")
	switch {
	case prefix == "sg", prefix == "internal":
		return page.Invalid("StackName", "Enter a name that starts with a letter, but not with the word sg or internal.")
	case len(r.Text("UserData")) > action.MaxUserData:
		return page.Invalid("UserData", "User data is limited to %d bytes.", action.MaxUserData)
	case number("Port") < 1 || number("Port") > 65535:
		return page.Invalid("Port", "Enter a port from 1 to 65535.")
	case number("Port") != 80 && r.Text("UserData") == server:
		return page.Invalid("Port", "The user data starts its server on port 80. Change the port there too.")
	case !strings.HasPrefix(r.Value("HealthCheckPath"), "/") || strings.Contains(r.Value("HealthCheckPath"), " "):
		return page.Invalid("HealthCheckPath", "Enter a path that starts with a slash, and has no blanks.")
	case number("GracePeriod") < 0:
		return page.Invalid("GracePeriod", "Enter a whole number, 0 or more.")
	case number("MinSize") < 1:
		return page.Invalid("MinSize", "The service needs at least one instance to answer requests.")
	case number("MaxSize") < number("MinSize"):
		return page.Invalid("MaxSize", "The maximum cannot be below the minimum.")
	case number("TargetValue") < 1 || number("TargetValue") > 100:
		return page.Invalid("TargetValue", "Enter a number from 1 to 100.")
	case !clients.Addr().Is4():
		return page.Invalid("Clients", "Enter an IPv4 range, such as 192.0.2.0/24.")
	}
	return checkNetwork(r)
}

// checkNetwork leaves to the stack what the user may not read.
func checkNetwork(r *page.Request) error {
	ids, vpc := lookup.Posted(r, "SubnetId"), r.Value("VpcId")
	if len(ids) == 0 {
		return page.Invalid("SubnetId", "Choose at least one subnet.")
	}
	subnets, _ := r.Call[wire.DescribeSubnetsOutput](&wire.DescribeSubnetsInput{Filters: lookup.Only("subnet-id", ids)})
	zones := map[string]bool{}
	for _, s := range subnets.Subnets {
		if *s.VpcId != vpc || zones[*s.AvailabilityZone] {
			return page.Invalid("SubnetId", "Choose subnets of the chosen VPC, and at most one in each zone.")
		}
		zones[*s.AvailabilityZone] = true
	}
	if len(ids) == 1 && hasSeveralZones(r) {
		return page.Invalid("SubnetId", "A load balancer needs subnets in two zones. Choose a second one. "+
			"If the VPC has none, add one on its page, or choose another VPC.")
	}
	gateways, err := r.Call[wire.DescribeInternetGatewaysOutput](
		&wire.DescribeInternetGatewaysInput{Filters: lookup.Filters("attachment.vpc-id", vpc)})
	if err == nil && len(gateways.InternetGateways) == 0 && r.Value("Scheme") != "internal" {
		return page.Invalid("Scheme", "The VPC has no internet gateway. Attach one, or make the service internal.")
	}
	return nil
}

// hasSeveralZones reports whether the cloud is known to have zones that fail apart. Zones on the same hosts have the
// same message.
func hasSeveralZones(r *page.Request) bool {
	out, _ := r.Call[wire.DescribeAvailabilityZonesOutput](&wire.DescribeAvailabilityZonesInput{})
	clusters := map[string]bool{}
	for _, z := range out.AvailabilityZones {
		cluster := *z.ZoneName
		if len(z.Messages) > 0 {
			cluster = query.Val(z.Messages[0].Message)
		}
		clusters[cluster] = true
	}
	return len(clusters) > 1
}

func create(r *page.Request) (page.Outcome, error) {
	if err := cmp.Or(stack.CheckName("StackName", r.Value("StackName")), check(r)); err != nil {
		return page.Outcome{}, err
	}
	// A parameter would be too short for user data. In Base64, nothing in it can be taken for a part of the template.
	body := strings.Replace(template, "USER_DATA", base64.StdEncoding.EncodeToString([]byte(r.Text("UserData"))), 1)
	name := r.Value("StackName")
	in := &cfn.CreateStackInput{StackName: &name, TemplateBody: &body, ClientRequestToken: stack.Token(r),
		Tags: []cfn.Tag{{Key: new(lookup.ServiceTag), Value: &name}}}
	for _, field := range []string{"ImageId", "InstanceType", "IamInstanceProfile", "Port", "HealthCheckPath", "MinSize",
		"MaxSize", "GracePeriod", "TargetValue", "VpcId", "SubnetId", "Scheme", "Clients"} {
		value := r.Value(field)
		if field == "SubnetId" {
			value = strings.Join(lookup.Posted(r, field), ",")
		}
		in.Parameters = append(in.Parameters, cfn.Parameter{ParameterKey: &field, ParameterValue: &value})
	}
	out, err := r.Call[cfn.CreateStackOutput](in)
	if err != nil {
		return page.Outcome{}, err
	}
	return page.Outcome{URL: lookup.ServiceLink(*out.StackId).URL}, nil // a message would outlast the status
}
