package command

import (
	"context"
	"io"

	"github.com/urfave/cli/v3"

	"eucad/roles/command/cdk"
)

func cdkTemplateCommand() *cli.Command {
	return &cli.Command{
		Name:  "cdk-template",
		Usage: "print the template that bootstraps an account for the AWS CDK",
		Description: "The CDK's own template needs a container registry, which eucad does not serve. This one has the\n" +
			"bucket, the roles and the version parameter. It is the same for every account and cloud.",
		Action: func(_ context.Context, c *cli.Command) error {
			_, err := io.WriteString(c.Writer, cdk.Template)
			return err
		},
	}
}
