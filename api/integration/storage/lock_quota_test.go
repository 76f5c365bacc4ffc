package storage

import (
	"crypto/md5"
	"encoding/base64"
	"fmt"
	"net/http"
	"testing"
	"time"

	"eucad/api/service/servicetest"
	"eucad/store/cloud"
)

func (s *dlmSite) limitLocks(limit string) {
	s.changeAccount(func(a *cloud.Account) {
		s.Must(a.Limits.ChangeAmong([]cloud.Quota{cloud.LockQuota}, "lock-days="+limit))
	})
}

func inDays(n int) string { return time.Now().UTC().AddDate(0, 0, n).Format(time.RFC3339) }

func TestQuotaOfSnapshotLocks(t *testing.T) {
	const overLockQuota = "ResourceLimitExceeded"
	inSite(t, func(s *dlmSite) {
		snapshot := s.ec2("snapshotId", "CreateSnapshot", "VolumeId", s.volume())
		lock := func(mode, name, value string) *servicetest.Response {
			return s.Root.Query("ec2:LockSnapshot", "SnapshotId", snapshot, "LockMode", mode, name, value)
		}
		s.limitLocks("default")
		lock("compliance", "LockDuration", "36500").Fails(overLockQuota, "3653 days", "lock-days")
		lock("governance", "ExpirationDate", inDays(3654)).Fails(overLockQuota)
		lock("compliance", "LockDuration", "3653").OK()
		lock("compliance", "LockDuration", "3655").Fails(overLockQuota)

		s.limitLocks("unlimited")
		lock("compliance", "LockDuration", "36500").OK()
		s.limitLocks("0")
		s.Root.Query("ec2:DeleteSnapshot", "SnapshotId", snapshot).Fails("SnapshotLocked")
	})
}

func TestQuotaOfObjectRetention(t *testing.T) {
	const overLockQuota = "ServiceQuotaExceededException"
	inSite(t, func(s *dlmSite) {
		put := func(path, body string, headers ...string) *servicetest.Response {
			sum := md5.Sum([]byte(body))
			return s.Root.REST("s3", http.MethodPut, path, body,
				append(headers, "Content-MD5", base64.StdEncoding.EncodeToString(sum[:]))...)
		}
		byDefault := func(years int) *servicetest.Response {
			return put("/locked?object-lock=", fmt.Sprintf(`<ObjectLockConfiguration><ObjectLockEnabled>Enabled`+
				`</ObjectLockEnabled><Rule><DefaultRetention><Mode>COMPLIANCE</Mode><Years>%d</Years></DefaultRetention>`+
				`</Rule></ObjectLockConfiguration>`, years))
		}
		retain := func(until string) *servicetest.Response {
			return put("/locked/a?retention=", "<Retention><Mode>COMPLIANCE</Mode><RetainUntilDate>"+until+
				"</RetainUntilDate></Retention>")
		}
		s.limitLocks("default")
		put("/locked", "", "X-Amz-Bucket-Object-Lock-Enabled", "true").OK()
		put("/locked/a", "x").OK()
		retain("9999-01-01T00:00:00Z").Fails(overLockQuota, "lock-days")
		retain(inDays(3653)).OK()
		tooLong := []string{"X-Amz-Object-Lock-Mode", "GOVERNANCE", "X-Amz-Object-Lock-Retain-Until-Date", inDays(3654)}
		put("/locked/b", "x", tooLong...).Fails(overLockQuota)
		put("/locked/b", "", append(tooLong, "X-Amz-Copy-Source", "/locked/a")...).Fails(overLockQuota)
		s.Root.REST("s3", http.MethodPost, "/locked/b?uploads=", "", tooLong...).Fails(overLockQuota)
		byDefault(11).Fails(overLockQuota)
		byDefault(10).OK()

		s.limitLocks("1")
		put("/locked/c", "x").OK() // a default that the bucket already has stays in force
		s.Root.REST("s3", http.MethodGet, "/locked/c?retention=", "").OK("COMPLIANCE", "2010-")
	})
}
