package command

import (
	"context"
	"fmt"
	"io"
	"os"
	"strings"
	"testing"

	"eucad/roles/command/deploy"
	"eucad/roles/config"
)

func TestPastedSettings(t *testing.T) {
	for conf, want := range map[deploy.Conf]string{
		"EUCAD_DOMAIN=Cloud.example.edu.":       "[]",
		"EUCAD_PCI_DEVICES=t4=00000000:3B:00.0": "[]",
		"EUCAD_SNS_REACH=127.0.0.1,\\\n ::1":    "[]",
		"EUCAD_GUESTS_REACH=10.1.2.3":           "[]",
		"EUCAD_UNENCRYPTED_BUCKETS=false":       "[]",
		"EUCAD_UNENCRYPTED_BUCKETS=never":       "write true or false",
		"EUCAD_DATABASE_TRAFFIC_GIB=16GiB":      "write a whole number",
		"EUCAD_DOMAIN=“cloud.example.edu”":      "--domain must be a name",
		"EUCAD_REGION=US East":                  "--region must be a name",
		"EUCAD_PUBLIC_INTERFACE=eth0\u200b":     "--public-interface: column 5: invisible character U+200B",
	} {
		if got := fmt.Sprint(valueFindings(conf)); !strings.Contains(got, want) {
			t.Errorf("%s: doctor finds %s, want %q", conf, got, want)
		}
	}
}

func TestExistingCloudKeepsOnlyAMalformedRegion(t *testing.T) {
	dir := t.TempDir()
	if err := os.WriteFile(dir+"/region", []byte("eu:1\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	args := []string{"eucad", "--dir", dir, "--role", "all", "--region", "eu:1"}
	p := Program{Run: func(context.Context, config.Config) error { return nil }}
	if err := Run(t.Context(), args, io.Discard, p); err != nil {
		t.Errorf("its region: %v", err)
	}
	args = append(args, "--domain", "https://cloud.example.edu")
	if err := Run(t.Context(), args, io.Discard, p); !strings.Contains(fmt.Sprint(err), "without a scheme") {
		t.Errorf("a domain: %v", err)
	}
}
