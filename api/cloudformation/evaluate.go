package cloudformation

import (
	"cmp"
	"context"
	"strings"

	"eucad/api/cloudformation/resource"
	"eucad/api/cloudformation/template"
	ec2 "eucad/api/ec2/wire"
	"eucad/api/query"
	secrets "eucad/api/secretsmanager/wire"
	"eucad/api/service"
	ssm "eucad/api/ssm/wire"
	"eucad/store"
	"eucad/store/cloud"
	cfn "eucad/store/module/cloudformation"
)

const (
	importPrefix = "import:" // of an export's name among the lookups

	// maxConfig limits the evaluated properties of a resource, which are stored with each of its calls.
	maxConfig = 1 << 20
)

// An evaluator computes a template's expressions from a stack's rows.
type evaluator struct {
	*server
	stack    *cfn.Stack
	version  *version
	template *template.Template
	live     map[string]*row

	// pending is set in a preview. It has what is to happen to each resource, whose values may then be unknown.
	pending map[string]action

	lookups map[string]string // so far; see version
	zones   []string
}

// An environment is an evaluator during one evaluation.
type environment struct {
	*evaluator
	ctx  context.Context
	used map[string]string
}

func (e *evaluator) environment(ctx context.Context) *environment {
	return &environment{e, ctx, map[string]string{}}
}

// config evaluates a resource. References to secrets remain.
func (e *evaluator) config(ctx context.Context, def *template.Resource) (*config, error) {
	env := e.environment(ctx)
	c := &config{Tags: e.version.Settings.Tags, Lookups: env.used, Traced: true}
	for _, section := range []struct {
		name string
		node *template.Node
		to   *resource.Values
	}{
		{"Properties", def.Properties, &c.Properties}, {"Metadata", def.Metadata, &c.Metadata},
		{"CreationPolicy", def.CreationPolicy, &c.CreationPolicy}, {"UpdatePolicy", def.UpdatePolicy, &c.UpdatePolicy},
	} {
		result, err := env.eval(section.node)
		if err != nil {
			return nil, err
		}
		if *section.to = resource.AsValues(result.Value); *section.to == nil && result.Value != nil {
			return nil, invalid("Template format error: %s of %s must be an object (line %d)", section.name, def.Name,
				section.node.LineOf())
		}
		c.Secrets = append(c.Secrets, result.Secrets...)
	}
	if k := kindOf(def.Type); k != nil && k.Password != "" && c.Properties.Known(k.Password) != "" {
		c.Secrets = append(c.Secrets, c.Properties.Known(k.Password))
	}
	if sizeOf(c.Properties)+sizeOf(c.Metadata) > maxConfig {
		return nil, invalid("Template error: %s is larger than %d bytes after evaluation (line %d)", def.Name, maxConfig,
			def.Line)
	}
	return c, nil
}

func sizeOf(v any) (n int) {
	list, _ := v.([]any)
	for _, item := range list {
		n += sizeOf(item)
	}
	for name, member := range resource.AsValues(v) {
		n += len(name) + sizeOf(member)
	}
	s, _ := v.(string)
	return n + len(s) + 1
}

// eval also resolves the dynamic references that are not secret.
func (e *environment) eval(n *template.Node) (template.Result, error) {
	result, err := e.template.Eval(n, e)
	if err != nil {
		return result, redactFault(err, result.Secrets)
	}
	result.Value, err = template.Resolve(result.Value, func(d template.Dynamic) (string, bool, error) {
		if d.Service != "ssm" {
			return "", false, nil
		}
		value, err := e.lookup(d.Text, func() (string, error) { return e.readParameter(e.ctx, versioned(d), false) })
		if e.pending != nil && cloud.FaultCode(err) == validationError { // the stack itself may create it
			return "", false, nil
		}
		return value, true, err
	})
	return result, redactFault(err, result.Secrets)
}

func (e *environment) lookup(key string, read func() (string, error)) (value string, err error) {
	value, ok := e.lookups[key]
	if !ok {
		if value, err = read(); err != nil {
			return "", err
		}
		e.lookups[key] = value
	}
	e.used[key] = value
	return value, nil
}

// Ref implements template.Env.
func (e *environment) Ref(name string) (any, error) {
	r := e.live[name]
	if a := e.pending[name]; r == nil || a.creates() || a == update && kindOf(r.Type).changesID() {
		return template.Unknown{}, nil
	}
	return r.PhysicalID, nil
}

// changesID reports whether an update in place can change the physical ID.
func (k *kind) changesID() bool { return k.Recreate || k.name == customType }

// GetAtt implements template.Env.
func (e *environment) GetAtt(name, attribute string) (value any, secret bool, err error) {
	r, a := e.live[name], e.pending[name]
	if r == nil || a.creates() {
		return template.Unknown{}, false, nil
	}
	k := kindOf(r.Type)
	identifies := strings.HasSuffix(attribute, "Arn") || strings.HasSuffix(attribute, "Id") ||
		k.Attributes[attribute] == "ID"
	if a == update && (!identifies || k.changesID() || k.name == stackType) {
		return template.Unknown{}, false, nil
	}
	if value = r.Attributes[attribute]; value != nil && k.checkAttribute(attribute) == "" {
		return value, k.hides(r, attribute), nil
	}
	if _, optional := k.Attributes[attribute]; optional && k.name != customType {
		return "", false, nil // such as the public address of an instance that has none
	}
	if e.pending != nil {
		return template.Unknown{}, false, nil
	}
	return nil, false, invalid("Attribute '%s' does not exist for resource %s", cloud.Clip(attribute), name)
}

// Secrets implements template.Env.
func (e *environment) Secrets(name string) []string {
	if r := e.live[name]; r != nil {
		return r.secrets()
	}
	return nil
}

// Import implements template.Env. Outside a preview it records the import, so that the export cannot change.
func (e *environment) Import(name string) (any, error) {
	value, err := e.lookup(importPrefix+name, func() (value string, _ error) {
		read := func(rx store.Rx) error {
			export, err := cfn.FindExport(e.ctx, rx, e.stack.AccountID, name)
			if export == nil || export.StackID == e.stack.ID {
				return cmp.Or(err, invalid("No export named %s found", cloud.Clip(name)))
			}
			value = export.Value
			return nil
		}
		if e.pending != nil {
			return value, e.DB.Read(e.ctx, read)
		}
		err := e.DB.Write(e.ctx, func(tx store.Tx) error {
			if err := read(tx.Rx); err != nil {
				return err
			}
			return cfn.Imports.Put(e.ctx, tx, cfn.Import{AccountID: e.stack.AccountID, Name: name, StackID: e.stack.ID})
		})
		return value, err
	})
	if e.pending != nil && cloud.FaultCode(err) == validationError { // it may exist by the time that it is needed
		return template.Unknown{}, nil
	}
	return value, err
}

// Zones implements template.Env.
func (e *environment) Zones(region string) ([]string, error) {
	if region != "" && region != e.Site.Region {
		return nil, invalid("Template error: Fn::GetAZs knows only the region %s", e.Site.Region)
	}
	if e.zones == nil {
		out, err := service.Call[ec2.DescribeAvailabilityZonesOutput](e.ctx, e.Client,
			&ec2.DescribeAvailabilityZonesInput{}, "")
		if err != nil {
			return nil, err
		}
		e.zones = service.Convert(out.AvailabilityZones, func(z *ec2.AvailabilityZone) string { return *z.ZoneName })
	}
	return e.zones, nil
}

// resolveSecrets sets c.Resolved if the properties refer to secrets.
func (s *server) resolveSecrets(ctx context.Context, c *config) error {
	found := false
	resolved, err := template.Resolve(map[string]any(c.Properties), func(d template.Dynamic) (string, bool, error) {
		value, err := s.readSecret(ctx, d)
		found, c.Secrets = true, append(c.Secrets, value)
		return value, true, err
	})
	if found {
		c.Resolved = resource.AsValues(resolved)
	}
	return err
}

func (s *server) readSecret(ctx context.Context, d template.Dynamic) (string, error) {
	if d.Service != "secretsmanager" {
		return s.readParameter(ctx, versioned(d), true)
	}
	out, err := service.Call[secrets.GetSecretValueOutput](ctx, s.Client, &secrets.GetSecretValueInput{SecretId: &d.Name,
		VersionId: service.Optional(d.Version), VersionStage: service.Optional(d.Stage)}, "")
	switch {
	case err != nil:
		return "", err
	case out.SecretString == nil:
		return "", invalid("The secret %s has no SecretString", cloud.Clip(d.Name))
	case d.JSONKey == "":
		return *out.SecretString, nil
	}
	var members resource.Values
	if resource.Unmarshal([]byte(*out.SecretString), &members) != nil || members[d.JSONKey] == nil {
		return "", invalid("Could not find a value associated with JSONKey in SecretString")
	}
	return resource.JSON(members[d.JSONKey]), nil
}

func versioned(d template.Dynamic) string { return strings.TrimSuffix(d.Name+":"+d.Version, ":") }

func (s *server) readParameter(ctx context.Context, name string, secure bool) (string, error) {
	out, err := service.Call[ssm.GetParametersOutput](ctx, s.Client,
		&ssm.GetParametersInput{Names: []string{name}, WithDecryption: &secure}, "")
	switch {
	case err != nil:
		return "", err
	case len(out.Parameters) == 0:
		return "", invalid("Unable to fetch parameters [%s] from parameter store for this account", cloud.Clip(name))
	case !secure && query.Val(out.Parameters[0].Type) == "SecureString":
		return "", invalid("Parameters [%s] referenced by template have types not supported by CloudFormation.",
			cloud.Clip(name))
	}
	return query.Val(out.Parameters[0].Value), nil
}

// outputs evaluates the template's outputs. In a preview, one that is not known yet has the value unknownValue.
func (e *environment) outputs() (all []cfn.Output, _ error) {
	for _, def := range e.template.Outputs {
		o := cfn.Output{Key: def.Name, Description: def.Description}
		for _, part := range []struct {
			name string
			node *template.Node
			to   *string
		}{{"Value", def.Value, &o.Value}, {"Export Name", def.Export, &o.Export}} {
			result, err := e.eval(part.node)
			text, ok := template.Text(result.Value)
			switch {
			case err != nil:
				return nil, err
			case result.Value == template.Unknown{}:
				text = unknownValue
			case !ok && part.node != nil:
				return nil, invalid("Template format error: The %s field of every Outputs member must evaluate to a "+
					"String. (line %d)", part.name, def.Line)
			}
			*part.to, o.Secret = text, o.Secret || newRedactor(result.Secrets).reveals(text)
		}
		all = append(all, o)
	}
	return all, checkExports(all)
}
