package lambda

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/base64"
	"net/http"
	"net/url"
	"time"

	"eucad/api/lambda/worker"
	"eucad/api/service"
	"eucad/store"
	"eucad/store/base/budget"
	"eucad/store/cloud"
	"eucad/store/module/lambda"
)

// AWS's limits, in bytes.
const (
	maxZipped        = 50 << 20   // in a request
	maxUploadRequest = 70_167_211 // that in base 64, and the other members
	maxUnzipped      = 250 << 20  // with the layers
)

var errUnzippedSize = invalid("Unzipped size must be smaller than %d bytes", maxUnzipped)

// A source is where a request has its ZIP file.
type source struct {
	zip                  []byte
	bucket, key, version *string
}

// upload stores code in an account. It expires unless a version or a layer soon uses it.
func (s *server) upload(ctx context.Context, account string, from source) (lambda.Code, error) {
	data, code, err := s.readCode(ctx, from)
	if err == nil {
		code.File, err = s.newFile(ctx, account, code.Size)
	}
	if err != nil {
		return code, err
	}
	return code, s.code.Put(ctx, code.File, bytes.NewReader(data), code.Size)
}

func (s *server) newFile(ctx context.Context, account string, size int64) (name string, err error) {
	err = s.DB.Write(ctx, func(tx store.Tx) error {
		name, err = lambda.NewFile(ctx, tx, account, size)
		return err
	})
	return name, err
}

// inspectTime is what it costs to hash a byte of a ZIP file, and to look into each of its files.
const inspectTime = 10 * time.Nanosecond

// readCode returns a valid ZIP file, and its description without a File.
func (s *server) readCode(ctx context.Context, from source) (data []byte, code lambda.Code, err error) {
	switch data = from.zip; {
	case data != nil && (from.bucket != nil || from.key != nil || from.version != nil):
		err = invalid("Please do not provide other FunctionCode parameters when providing a ZipFile.")
	case len(data) > maxZipped:
		err = cloud.Faultf(entityTooLarge, "Zipped size must be smaller than %d bytes", maxZipped)
	case data == nil && (from.bucket == nil || from.key == nil):
		err = invalid("Please provide a source for function code.")
	case data == nil:
		data, err = s.readObject(ctx, from)
	}
	if err == nil {
		err = budget.Spend(ctx, time.Duration(len(data))*inspectTime)
	}
	if err != nil {
		return nil, code, err
	}
	sum := sha256.Sum256(data)
	code.SHA256, code.Size = base64.StdEncoding.EncodeToString(sum[:]), int64(len(data))
	switch code.Unzipped, code.ARM64, err = worker.CheckArchive(bytes.NewReader(data), code.Size); {
	case err != nil:
		err = &cloud.Fault{Code: invalidParameter, Detail: err.Error(),
			Msg: "Could not unzip uploaded file. Please check your file, then try to upload again."}
	case code.Unzipped > maxUnzipped:
		err = errUnzippedSize
	}
	return data, code, err
}

// objectTooLarge is the code with which CallS3 refuses an object above MaxBody, before it reads it.
const objectTooLarge = "EntityTooLarge"

// readObject reads as the caller. The size is not known beforehand, and most code needs little of the budget's memory.
func (s *server) readObject(ctx context.Context, from source) ([]byte, error) {
	r := service.S3Request{Method: http.MethodGet, Bucket: *from.bucket, Key: *from.key}
	if from.version != nil {
		r.Query = url.Values{"versionId": {*from.version}}
	}
	for _, r.MaxBody = range []int64{8 << 20, maxZipped, maxUnzipped} {
		if err := budget.Reserve(ctx, r.MaxBody); err != nil {
			return nil, err
		}
		if data, err := s.Client.CallS3(ctx, r); cloud.FaultCode(err) != objectTooLarge {
			return data, explain("S3", "GetObject", err)
		}
	}
	return nil, errUnzippedSize
}

// checkArchives applies the rules on a version's code and layers together.
func checkArchives(c *lambda.Config) error {
	var unzipped int64
	for _, code := range c.Archives() {
		if code.ARM64 && c.Architecture == "arm64" {
			return invalid("The code or a layer has native files for arm64, but this cloud runs all functions on x86_64. " +
				"Build them for x86_64, and set Architectures to that.")
		}
		unzipped += code.Unzipped
	}
	if unzipped > maxUnzipped {
		return invalid("Function code combined with layers exceeds the maximum allowed size of %d bytes. The actual "+
			"size is %d bytes.", maxUnzipped, unzipped)
	}
	return nil
}
