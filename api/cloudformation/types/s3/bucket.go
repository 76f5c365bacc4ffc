package s3

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"eucad/api/cloudformation/resource"
)

const maxName = 63

func bucketType() *resource.Type {
	t := &resource.Type{
		Name: "BucketName", MaxName: maxName,
		AdaptName: func(name string, _ resource.Values) string { return strings.ToLower(name) },
		Create:    resource.Operation{Coded: "BucketName BucketNamePrefix BucketNamespace", Do: create},
		Setters: []resource.Operation{
			publicAccess.setter(),
			// An ACL must be private before ACLs are disabled, and can be another only after they are enabled.
			{Coded: "AccessControl", Do: setACL(true)}, ownership.setter(), {Coded: "AccessControl", Do: setACL(false)},
			{Coded: "AccelerateConfiguration", Do: func(ctx context.Context, s *resource.Step) error {
				const only = "<AccelerateConfiguration><Status>Suspended</Status></AccelerateConfiguration>"
				return own(s).put(ctx, "accelerate", []byte(only))
			}},
			{Coded: versioning.paths("") + " ObjectLockEnabled", Do: setVersioning},
			{Coded: objectLock.paths("") + " ObjectLockEnabled", Do: setLock},
		},
		Delete: resource.Operation{Do: func(ctx context.Context, s *resource.Step) error { return own(s).delete(ctx, "") }},
		Get: func(ctx context.Context, s *resource.Step) (resource.Values, error) {
			_, err := own(s).call(ctx, http.MethodGet, "location", nil)
			return resource.Values{}, err
		},
		Attributes: map[string]string{"Arn": "", "DomainName": "", "DualStackDomainName": "", "RegionalDomainName": "",
			"WebsiteURL": ""},
		Actual: actual,
		Tags: &resource.Tagging{Later: true, List: listTags,
			Add: func(ctx context.Context, s *resource.Step, tags map[string]string) error {
				return changeTags(ctx, s, nil, tags)
			},
			Remove: func(ctx context.Context, s *resource.Step, keys []string) error { return changeTags(ctx, s, keys, nil) }},
		Refused: "AbacStatus=Disabled AccelerateConfiguration.AccelerationStatus=Suspended AnalyticsConfigurations " +
			"IntelligentTieringConfigurations InventoryConfigurations MetadataConfiguration MetadataTableConfiguration " +
			"MetricsConfigurations ReplicationConfiguration " +
			"MetadataConfiguration.Destination MetadataConfiguration.InventoryTableConfiguration.TableArn " +
			"MetadataConfiguration.InventoryTableConfiguration.TableName " +
			"MetadataConfiguration.JournalTableConfiguration.TableArn " +
			"MetadataConfiguration.JournalTableConfiguration.TableName " +
			"MetadataTableConfiguration.S3TablesDestination.TableArn " +
			"MetadataTableConfiguration.S3TablesDestination.TableNamespace",
		Check: check,
	}
	for _, setting := range independent() {
		t.Setters = append(t.Setters, setting.setter())
	}
	return t
}

const accountRegional = "account-regional"

func nameOf(s *resource.Step) string {
	name, suffix := s.New.String("BucketName"), "-"+s.Account+"-"+s.Site.Region+"-an"
	generated := strings.HasSuffix(name, strings.ToLower(s.Unique))
	if !generated || s.New.String("BucketNamespace") != accountRegional {
		return name
	}
	short := resource.GenerateName(s, max(maxName-len(suffix), len(s.Unique)+4))
	return cmp.Or(s.New.String("BucketNamePrefix"), strings.ToLower(short)) + suffix
}

func create(ctx context.Context, s *resource.Step) error {
	// The ID is set whatever happens, because an earlier run may have created the bucket. The token protects others.
	s.ID = nameOf(s)
	err := own(s).put(ctx, "", nil, "X-Amz-Bucket-Namespace", s.New.String("BucketNamespace"))
	if err != nil && resource.Ignore(err, "BucketAlreadyExists BucketAlreadyOwnedByYou") == nil {
		err, s.ID = resource.Failf("%s already exists.", s.ID), ""
	}
	if err != nil {
		return err
	}
	endpoint, err := url.Parse(s.Site.Endpoint)
	if err != nil {
		return fmt.Errorf("parse the cloud's endpoint: %w", err)
	}
	domain, host := s.ID+"."+endpoint.Host, endpoint.Hostname()
	if ip := net.ParseIP(host); ip != nil || host == "" { // it has no subdomains, but a path works in a URL
		if domain, host = endpoint.Host+"/"+s.ID, s.Site.Domain; ip.IsLoopback() {
			host = "localhost"
		}
	}
	if port := endpoint.Port(); port != "" {
		host += ":" + port
	}
	maps.Copy(s.Attributes, resource.Values{"Arn": "arn:aws:s3:::" + s.ID, "DomainName": domain,
		"DualStackDomainName": domain, "RegionalDomainName": domain,
		"WebsiteURL": cmp.Or(endpoint.Scheme, "http") + "://" + s.ID + ".s3-website." + host})
	return nil
}

var cannedACLs = map[string]string{"Private": "private", "PublicRead": "public-read",
	"PublicReadWrite": "public-read-write", "AuthenticatedRead": "authenticated-read", "AwsExecRead": "aws-exec-read",
	"LogDeliveryWrite": "log-delivery-write", "BucketOwnerRead": "bucket-owner-read",
	"BucketOwnerFullControl": "bucket-owner-full-control"}

// setACL returns the setter of either the private ACL or the others.
func setACL(private bool) func(context.Context, *resource.Step) error {
	return func(ctx context.Context, s *resource.Step) error {
		name := cmp.Or(s.New.String("AccessControl"), "Private")
		if (name == "Private") != private || private && s.Old == nil {
			return nil
		}
		return own(s).put(ctx, "acl", nil, "X-Amz-Acl", cmp.Or(cannedACLs[name], name))
	}
}

// setVersioning keeps a bucket that has never had versions that way. Object lock needs them, and cannot be undone.
func setVersioning(ctx context.Context, s *resource.Step) error {
	t := versioning
	if wantsLock(s.New) {
		t.absent = resource.Values{"Status": "Enabled"}
	} else if s.New[t.name] == nil {
		if s.Old == nil {
			return nil
		}
		if now, err := t.get(ctx, s); !now.Has("Status") {
			return err
		}
	}
	err := t.set(ctx, s)
	if s.Rollback {
		return resource.Ignore(err, "InvalidBucketState")
	}
	return err
}

func wantsLock(p resource.Values) bool {
	return p.Bool("ObjectLockEnabled") || p[objectLock.name] != nil
}

// setLock removes only the default retention in a rollback, which must not fail because object lock is permanent.
func setLock(ctx context.Context, s *resource.Step) error {
	if !wantsLock(s.New) {
		if !wantsLock(s.Old) {
			return nil
		}
		if now, err := objectLock.get(ctx, s); now == nil {
			return err
		}
		if !s.Rollback {
			return resource.Failf("Object lock cannot be disabled on an existing bucket.")
		}
	}
	return objectLock.set(ctx, s)
}

var tagging = setting{subresource: "tagging",
	field: newField("Tagging", "", newField("Tags[]=TagSet.Tag", "Key Value"))}

func listTags(ctx context.Context, s *resource.Step) (any, error) {
	now, err := tagging.get(ctx, s)
	return now["Tags"], err
}

// changeTags keeps the tags that others have set, because S3 replaces all at once.
func changeTags(ctx context.Context, s *resource.Step, removed []string, added map[string]string) error {
	all := map[string]string{}
	now, err := tagging.get(ctx, s)
	if err != nil {
		return err
	}
	for _, tag := range now.Maps("Tags") {
		if !slices.Contains(removed, tag.String("Key")) {
			all[tag.String("Key")] = tag.String("Value")
		}
	}
	maps.Copy(all, added)
	root := tagging.encode(newNode("Tagging"), resource.Values{"Tags": resource.Pairs(all)})
	return own(s).put(ctx, "tagging", root.bytes())
}

func actual(ctx context.Context, s *resource.Step, item resource.Values) error {
	for _, t := range append(independent(), versioning, objectLock, ownership, publicAccess) {
		if s.New[t.name] == nil {
			continue
		}
		now, err := t.get(ctx, s)
		if err != nil {
			return err
		}
		if item[t.name] = nil; now != nil {
			item[t.name] = map[string]any(now)
		}
	}
	if item["LifecycleConfiguration"] != nil { // CallS3 returns no headers
		item.Set(minimumSize, s.New.Get(minimumSize))
	}
	return nil
}

// Events that AWS has for features that this cloud lacks.
var unservedEvents = []string{"s3:Replication", "s3:IntelligentTiering", "s3:ReducedRedundancyLostObject",
	"s3:ObjectRestore:Delete"}

func check(p resource.Values) (found []resource.Problem) {
	report := func(path, message string) { found = append(found, resource.Problem{Path: path, Message: message}) }
	if name := p.Known("AccessControl"); name != "" && cannedACLs[name] == "" {
		report("AccessControl", "must be one of "+strings.Join(slices.Sorted(maps.Keys(cannedACLs)), ", "))
	}
	if space := p.Known("BucketNamespace"); p.Known("BucketNamePrefix") != "" &&
		(p.Known("BucketName") != "" || space != accountRegional && (space != "" || !p.Has("BucketNamespace"))) {
		report("BucketNamePrefix", "needs the BucketNamespace account-regional, and no BucketName")
	}
	found = append(found, p.Only(
		"BucketEncryption.ServerSideEncryptionConfiguration.ServerSideEncryptionByDefault.SSEAlgorithm", "AES256 aws:kms")...)
	const format = "LoggingConfiguration.TargetObjectKeyFormat"
	for _, name := range slices.Sorted(maps.Keys(p.Map(format))) {
		if name != "SimplePrefix" && name != "PartitionedPrefix" {
			report(format+"."+name, "is not a property of this type")
		}
	}
	for _, list := range []string{"LambdaConfigurations", "QueueConfigurations", "TopicConfigurations"} {
		found = append(found, p.Unless("NotificationConfiguration."+list+".Event", func(event string) bool {
			return !slices.ContainsFunc(unservedEvents, func(e string) bool { return strings.HasPrefix(event, e) })
		})...)
	}
	return found
}
