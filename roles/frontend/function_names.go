package frontend

import (
	"context"
	"strings"

	"eucad/store"
	"eucad/store/module/ec2"
	"eucad/store/module/lambda"
)

// hasAWSNames reports whether AWS's host names lead a function to this cloud. The ARN may have a qualifier. For a
// function that does not exist, the answer does not matter.
func (f *FrontEnd) hasAWSNames(ctx context.Context, arn string) (on bool, err error) {
	if f.opt.Development.LocalFunctions {
		return false, nil
	}
	if isBare := strings.Count(arn, ":") == 6; isBare {
		arn += ":" + lambda.Latest
	}
	err = f.db.Read(ctx, func(rx store.Rx) error {
		alias, isAlias, err := lambda.Aliases.Find(ctx, rx, arn)
		if err != nil {
			return err
		}
		if isAlias {
			arn = alias.VersionARN(alias.Version)
		}
		v, _, err := lambda.Versions.Find(ctx, rx, arn)
		if v.VPC == nil {
			on = true
			return err
		}
		vpc, _, err := ec2.Vpcs.Find(ctx, rx, v.VPC.ID)
		on = vpc.AWSNames.On()
		return err
	})
	return on, err
}
