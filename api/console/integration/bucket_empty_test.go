package integration

import (
	"testing"

	"eucad/api/console/consoletest"
	"eucad/api/service/servicetest"
)

func TestPublicBucketsAreMarked(t *testing.T) {
	t.Parallel()
	s := consoletest.New(t)
	b := s.Login(s.Root)
	s.Root.REST("s3", "PUT", "/files", "").OK()
	s.Root.REST("s3", "DELETE", "/files?publicAccessBlock=", "").OK()
	b.Get("/buckets").Has("Private").Lacks("Public")
	s.Root.REST("s3", "PUT", "/files?policy=", servicetest.Policy(
		`"Effect": "Allow", "Principal": "*", "Action": "s3:GetObject", "Resource": "arn:aws:s3:::files/*"`)).OK()
	b.Get("/buckets").Has("Public").Click("files").Has("Public")
	s.Root.REST("s3", "DELETE", "/files?policy=", "").OK()
	s.Root.REST("s3", "DELETE", "/files?ownershipControls=", "").OK()
	b.Get("/buckets").Has("Objects can be public")
	s.Root.REST("s3", "PUT", "/files?acl=", "", "X-Amz-Acl", "public-read").OK()
	b.Get("/buckets").Has("Public")
	lister := s.Root.AddUser("lister", servicetest.Policy(`"Effect": "Allow", "Action": "s3:List*", "Resource": "*"`))
	s.Login(lister).Get("/buckets").Has("Access unknown")
}

func TestEmptyVersionedBucket(t *testing.T) {
	t.Parallel()
	s := consoletest.New(t)
	s.Root.REST("s3", "PUT", "/files", "").OK()
	s.Root.REST("s3", "PUT", "/files/unversioned", "data").OK()
	s.Root.REST("s3", "PUT", "/files?versioning=",
		"<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>").OK()
	for _, key := range []string{"kept", "%20a%2Bb%25%3C", "nul%00%0D"} {
		s.Root.REST("s3", "PUT", "/files/"+key, "data").OK()
		s.Root.REST("s3", "DELETE", "/files/"+key, "").OK()
	}
	s.Root.REST("s3", "PUT", "/files?policy=", servicetest.Policy(
		`"Effect": "Deny", "Principal": "*", "Action": "s3:DeleteObjectVersion", "Resource": "arn:aws:s3:::files/kept"`)).OK()
	const confirm = "Enter the bucket's name to confirm"
	p := s.Login(s.Root).Get("/buckets/files/delete").Click("Empty bucket").
		Fill(confirm, "yes").Press("Empty").Refused(confirm, "Nothing was deleted").
		Fill(confirm, "files").Press("Empty").Has("not empty yet", "deleted: 5", "kept:")
	s.Root.REST("s3", "DELETE", "/files?policy=", "").OK()
	p.Fill(confirm, "files").Press("Empty").Has("Emptied", "deleted: 2")
	s.Root.REST("s3", "DELETE", "/files", "").OK()
}
