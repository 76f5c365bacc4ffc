package template

import (
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"eucad/store/base/javaregexp"
)

// maxPattern limits an AllowedPattern, in bytes.
const maxPattern = 8192

// A Parameter is a member of the Parameters section.
type Parameter struct {
	Name, Type, Description string
	Default                 *string
	NoEcho                  bool
	AllowedValues           []string
	Line                    int

	pattern, constraint                      string
	minLength, maxLength, minValue, maxValue *Node

	// strictNoEcho keeps the parameter out of transforms. Stored templates use those with other spellings there.
	strictNoEcho bool
}

// A Kind is a parameter's type, taken apart.
type Kind struct {
	List bool
	SSM  bool   // the value names a Systems Manager parameter, which holds the real value
	AWS  string // the AWS-specific type of the value or its items, or ""
}

var awsTypes = []string{
	"AWS::EC2::AvailabilityZone::Name", "AWS::EC2::Image::Id", "AWS::EC2::Instance::Id", "AWS::EC2::KeyPair::KeyName",
	"AWS::EC2::SecurityGroup::GroupName", "AWS::EC2::SecurityGroup::Id", "AWS::EC2::Subnet::Id", "AWS::EC2::VPC::Id",
	"AWS::EC2::Volume::Id", "AWS::Route53::HostedZone::Id", "AWS::SSM::Parameter::Name",
}

// Kind returns the parts of the parameter's type.
func (p *Parameter) Kind() Kind {
	k, _ := parseType(p.Type)
	return k
}

// parseType also returns the type of the items.
func parseType(name string) (k Kind, item string) {
	unwrap := func(s, prefix string) (string, bool) {
		if strings.HasPrefix(s, prefix) && strings.HasSuffix(s, ">") {
			return s[len(prefix) : len(s)-1], true
		}
		return s, false
	}
	item, k.SSM = unwrap(name, "AWS::SSM::Parameter::Value<")
	item, k.List = unwrap(item, "List<")
	if item == "CommaDelimitedList" {
		item, k.List = "String", true
	}
	if slices.Contains(awsTypes, item) {
		k.AWS = item
	}
	return k, item
}

func (d *Document) readParameters() error {
	section := d.root.get("Parameters")
	switch {
	case section.isNull():
		return nil
	case !section.isMap():
		return formatError(section.line, "Any Parameters member must be an object.")
	case len(section.keys) > maxParameters:
		return tooMany(section, "parameters", maxParameters)
	}
	for name, n := range section.members() {
		p, err := readParameter(name, n)
		if err != nil {
			return err
		}
		d.Parameters = append(d.Parameters, p)
	}
	return nil
}

func readParameter(name string, n *Node) (Parameter, error) {
	p := Parameter{Name: name, Line: n.line}
	if err := checkName("Parameter", name, n.line); err != nil {
		return p, err
	}
	if !n.isMap() {
		return p, formatError(n.line, "Any Parameters member must be an object.")
	}
	for key, v := range n.members() {
		if err := p.setProperty(key, v); err != nil {
			return p, err
		}
	}
	switch k, item := parseType(p.Type); {
	case p.Type == "":
		return p, formatError(n.line, "Every Parameters object must contain a Type member.")
	case k.AWS == "" && item != "String" && item != "Number":
		return p, formatError(n.LineOf("Type"), "Unrecognized parameter type: %s", p.Type)
	}
	return p, nil
}

func (p *Parameter) setProperty(key string, v *Node) error {
	var bound **Node
	switch key {
	case "Type":
		p.Type = v.text()
	case "Description":
		p.Description = v.text()
	case "ConstraintDescription":
		p.constraint = v.text()
	case "Default":
		p.Default = new(v.text())
	case "NoEcho":
		p.NoEcho, p.strictNoEcho = Hides(v.text()), strings.EqualFold(v.text(), "true")
	case "AllowedPattern":
		if p.pattern = v.text(); len(p.pattern) > maxPattern {
			return formatError(v.line, "AllowedPattern is longer than %d bytes.", maxPattern)
		}
	case "AllowedValues":
		if !v.isList() || slices.ContainsFunc(v.items, func(item *Node) bool { return !item.isText() }) {
			return formatError(v.line, "Every AllowedValues member must be a list of strings.")
		}
		for _, item := range v.items {
			p.AllowedValues = append(p.AllowedValues, item.text())
		}
		return nil
	case "MinLength":
		bound = &p.minLength
	case "MaxLength":
		bound = &p.maxLength
	case "MinValue":
		bound = &p.minValue
	case "MaxValue":
		bound = &p.maxValue
	default:
		return faultf(v.line, "Invalid template parameter property '%s'", key)
	}
	if !v.isText() {
		return formatError(v.line, "Every %s member must be a string.", key)
	}
	if bound != nil {
		if _, ok := parseNumber(v.text()); !ok {
			return formatError(v.line, "Every %s member must be a number.", key)
		}
		*bound = v
	}
	return nil
}

func parseNumber(s string) (float64, bool) {
	f, err := strconv.ParseFloat(s, 64)
	return f, err == nil && strings.Trim(s, "0123456789+-.eE") == ""
}

// splitList splits the value of a list parameter. As on AWS, "" is a list of one empty string.
func splitList(value string) []string {
	items := strings.Split(value, ",")
	for i := range items {
		items[i] = strings.TrimSpace(items[i])
	}
	return items
}

// Check checks a value against the type and constraints, without quoting it. For a Systems Manager type, the value is
// the name that the caller gave.
func (p *Parameter) Check(value string) error {
	if len(value) > maxParameterValue {
		return faultf(0, "Parameter '%s' must not be longer than %d bytes", p.Name, maxParameterValue)
	}
	k, itemType := parseType(p.Type)
	items := []string{value}
	if k.List && !k.SSM {
		items = sortedSet(splitList(value))
	}
	matches, err := javaregexp.Compile(p.pattern, len(value))
	if err != nil {
		return formatError(p.Line, "the AllowedPattern of parameter '%s' is not a valid regular expression.", p.Name)
	}
	for _, item := range items {
		var broken string
		switch number, ok := parseNumber(item); {
		case itemType != "Number" || k.SSM:
			broken = p.checkLength(item)
		case !ok:
			return faultf(0, "Parameter '%s' must be a number.", p.Name)
		case compareBound(number, p.minValue) < 0:
			broken = "must be a number not less than " + p.minValue.text()
		case compareBound(number, p.maxValue) > 0:
			broken = "must be a number not greater than " + p.maxValue.text()
		}
		if broken == "" && !p.allows(item, itemType == "Number") && !p.allows(value, false) {
			broken = "must be one of AllowedValues" + p.listAllowed(item)
		}
		if broken == "" {
			if ok, err := matches(item); err != nil {
				return faultf(p.Line, "Parameter '%s' takes too long to match against its AllowedPattern", p.Name)
			} else if !ok {
				broken = "must match pattern " + p.pattern
			}
		}
		switch {
		case broken == "":
		case p.constraint != "":
			return faultf(0, "Parameter %s failed to satisfy constraint: %s", p.Name, verbatim(p.constraint))
		default:
			return faultf(0, "Parameter '%s' %s", p.Name, verbatim(broken))
		}
	}
	return nil
}

// compareBound returns a number with the sign of x - bound, or 0 if there is no bound.
func compareBound(x float64, bound *Node) float64 {
	if limit, ok := parseNumber(bound.text()); ok {
		return x - limit
	}
	return 0
}

func (p *Parameter) checkLength(s string) string {
	switch length := float64(utf8.RuneCountInString(s)); {
	case compareBound(length, p.minLength) < 0:
		return "must contain at least " + p.minLength.text() + " characters"
	case compareBound(length, p.maxLength) > 0:
		return "must contain at most " + p.maxLength.text() + " characters"
	}
	return ""
}

// listAllowed continues the message about a value that is not allowed.
func (p *Parameter) listAllowed(value string) string {
	if p.NoEcho {
		return ""
	}
	list := " [" + string(nameList(p.AllowedValues)) + "]"
	for truth, words := range yamlBools {
		if slices.Contains(words, value) && slices.Contains(p.AllowedValues, strconv.FormatBool(truth)) {
			return list + ". YAML reads words such as yes, no, on and off as true or false, unless they are in quotes"
		}
	}
	return list
}

func (p *Parameter) allows(s string, numeric bool) bool {
	if len(p.AllowedValues) == 0 || slices.Contains(p.AllowedValues, s) {
		return true
	}
	number, _ := parseNumber(s)
	return numeric && slices.ContainsFunc(p.AllowedValues, func(allowed string) bool {
		other, ok := parseNumber(allowed)
		return ok && other == number
	})
}
