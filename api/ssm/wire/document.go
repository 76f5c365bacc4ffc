package wire

import (
	"slices"
	"strings"
)

// AWSDocuments are those of AWS's documents that package document has. The names are here so that a stack can be
// refused before it creates anything.
var AWSDocuments = []string{"AWS-ApplyAnsiblePlaybooks", "AWS-ConfigureCloudWatch", "AWS-ConfigureDocker",
	"AWS-InstallApplication", "AWS-InstallPowerShellModule", "AWS-RunDockerAction", "AWS-RunDocument",
	"AWS-RunPowerShellScript", "AWS-RunRemoteScript", "AWS-RunShellScript", "AWS-StartInteractiveCommand",
	"AWS-StartNonInteractiveCommand", "AWS-StartPortForwardingSession", "AWS-StartPortForwardingSessionToRemoteHost",
	"AWS-StartSSHSession"}

// IsAWSDocument reports whether AWS reserves a name for its own documents.
func IsAWSDocument(name string) bool {
	name = strings.ToLower(name)
	return strings.HasPrefix(name, "aws") || strings.HasPrefix(name, "amazon") || strings.HasPrefix(name, "amzn")
}

// DocumentAlternative says what to do instead, if a name or ARN is that of a document of AWS's that this cloud lacks.
// For any other, it returns "".
func DocumentAlternative(name string) string {
	switch name = name[strings.LastIndex(name, "/")+1:]; {
	case !IsAWSDocument(name) || slices.Contains(AWSDocuments, name):
		return ""
	case name == "AWS-UpdateSSMAgent":
		return "Agents cannot update themselves in this cloud. Install the newer package amazon-ssm-agent in the image, " +
			"or with the guest's package manager."
	}
	return "This cloud has only the documents that aws ssm list-documents shows, and no patching, inventory, packages " +
		"or automation. Use AWS-RunShellScript instead."
}
