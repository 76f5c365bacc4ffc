package lambda

import (
	"cmp"
	"context"
	"crypto/rand"
	"strings"

	"eucad/api/lambda/wire"
	"eucad/api/query"
	"eucad/api/service"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/lambda"
)

const urlIDLength = 32

func (s *server) describeURL(u *lambda.URL) wire.FunctionUrlConfig {
	const format = "2006-01-02T15:04:05.000000Z"
	return wire.FunctionUrlConfig{FunctionArn: new(u.Target()), FunctionUrl: new(s.functionURL(u.ID)),
		AuthType: &u.AuthType, Cors: (*wire.Cors)(u.CORS), InvokeMode: new("BUFFERED"),
		CreationTime: new(u.Created.UTC().Format(format)), LastModifiedTime: new(u.Modified.UTC().Format(format))}
}

// openURL returns the URL of a function or an alias that exists. One that does not exist itself has no ID.
// authType is that of the request, if it has one.
func (s *server) openURL(
	ctx context.Context, rx store.Rx, action string, name, qualifier, authType *string,
) (*lambda.URL, error) {
	r, err := s.parseName(ctx, *name, query.Val(qualifier))
	if err != nil {
		return nil, err
	}
	u, _, err := lambda.URLs.Find(ctx, rx, r.qualifiedARN())
	if err != nil {
		return nil, err
	}
	u.ARN, u.AccountID = r.qualifiedARN(), r.account
	_, err = open(ctx, rx, action, r, condition("FunctionArn", r.arn()),
		condition("FunctionUrlAuthType", cmp.Or(query.Val(authType), u.AuthType)))
	return &u, err
}

func saveURL(ctx context.Context, tx store.Tx, u *lambda.URL, authType *string, cors *wire.Cors) error {
	update(&u.AuthType, authType)
	if cors != nil {
		u.CORS = &lambda.CORS{AllowCredentials: cors.AllowCredentials, AllowHeaders: cors.AllowHeaders,
			AllowMethods: cors.AllowMethods, AllowOrigins: cors.AllowOrigins, ExposeHeaders: cors.ExposeHeaders,
			MaxAge: cors.MaxAge}
		if u.CORS.IsEmpty() { // that is how clients remove it
			u.CORS = nil
		}
	}
	u.Modified = tx.Now()
	return lambda.URLs.Put(ctx, tx, *u)
}

func (s *server) createURL(
	ctx context.Context, tx store.Tx, in *wire.CreateFunctionUrlConfigInput,
) (*wire.CreateFunctionUrlConfigOutput, error) {
	u, err := s.openURL(ctx, tx.Rx, "CreateFunctionUrlConfig", in.FunctionName, in.Qualifier, in.AuthType)
	switch {
	case err != nil:
		return nil, ifMissing(err, missing(noSuchFunction))
	case u.ID != "":
		return nil, cloud.Faultf(conflict, "Failed to create function url config for [functionArn = %s]. Error "+
			"message:  FunctionUrlConfig exists for this Lambda function", u.Target())
	}
	u.ID, u.Created = strings.ToLower(rand.Text() + rand.Text())[:urlIDLength], tx.Now()
	err = saveURL(ctx, tx, u, in.AuthType, in.Cors)
	c := s.describeURL(u)
	return &wire.CreateFunctionUrlConfigOutput{FunctionArn: c.FunctionArn, FunctionUrl: c.FunctionUrl,
		AuthType: c.AuthType, Cors: c.Cors, CreationTime: c.CreationTime, InvokeMode: in.InvokeMode}, err
}

const noSuchFunction = "Function does not exist"

func (s *server) updateURL(
	ctx context.Context, tx store.Tx, in *wire.UpdateFunctionUrlConfigInput,
) (*wire.UpdateFunctionUrlConfigOutput, error) {
	u, err := s.openURL(ctx, tx.Rx, "UpdateFunctionUrlConfig", in.FunctionName, in.Qualifier, in.AuthType)
	if err != nil || u.ID == "" {
		return nil, cmp.Or(ifMissing(err, missing(noSuchFunction)), errNoResource)
	}
	err = saveURL(ctx, tx, u, in.AuthType, in.Cors)
	out := wire.UpdateFunctionUrlConfigOutput(s.describeURL(u))
	out.InvokeMode = in.InvokeMode // as on AWS
	return &out, err
}

func (s *server) getURL(
	ctx context.Context, rx store.Rx, in *wire.GetFunctionUrlConfigInput,
) (*wire.GetFunctionUrlConfigOutput, error) {
	u, err := s.openURL(ctx, rx, "GetFunctionUrlConfig", in.FunctionName, in.Qualifier, nil)
	if err != nil || u.ID == "" {
		return nil, cmp.Or(ifMissing(err, nil), errNoResource)
	}
	return new(wire.GetFunctionUrlConfigOutput(s.describeURL(u))), nil
}

func (s *server) deleteURL(
	ctx context.Context, tx store.Tx, in *wire.DeleteFunctionUrlConfigInput,
) (*wire.DeleteFunctionUrlConfigOutput, error) {
	u, err := s.openURL(ctx, tx.Rx, "DeleteFunctionUrlConfig", in.FunctionName, in.Qualifier, nil)
	if err != nil || u.ID == "" {
		return nil, cmp.Or(ifMissing(err, nil), errNoResource)
	}
	return nil, lambda.URLs.Delete(ctx, tx, *u)
}

func (s *server) listURLs(
	ctx context.Context, rx store.Rx, in *wire.ListFunctionUrlConfigsInput,
) (*wire.ListFunctionUrlConfigsOutput, error) {
	t, err := s.useFunction(ctx, rx, "ListFunctionUrlConfigs", in.FunctionName)
	if err != nil {
		return nil, ifMissing(err, missing(noSuchFunction))
	}
	page, err := service.PageFrom(ctx, rx, lambda.Parts(lambda.URLs, &t.function))
	return &wire.ListFunctionUrlConfigsOutput{FunctionUrlConfigs: service.Convert(page, s.describeURL)}, err
}
