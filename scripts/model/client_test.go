package model

import (
	"bytes"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"encoding/xml"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"strings"

	"eucad/api/admin"
	"eucad/api/sigv4/sigv4test"
)

// An account is a client of the public APIs.
type account struct {
	admin.Credentials
	c *cloud
}

// client keeps no connections, because the front end gets killed.
var client = &http.Client{Transport: &http.Transport{DisableKeepAlives: true}, Timeout: waitMax}

func send(r *http.Request) ([]byte, error) {
	resp, err := client.Do(r)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err == nil && resp.StatusCode >= 300 {
		err = fmt.Errorf("%s %s: %s: %.500s", r.Method, r.URL.Path, resp.Status, body)
	}
	return body, err
}

// An answer has the elements of EC2's answers that the tests read.
type answer struct {
	SnapshotID string `xml:"snapshotId"`
	VolumeID   string `xml:"volumeId"`
	ImageID    string `xml:"imageId"`
	InstanceID string `xml:"instancesSet>item>instanceId"`

	InstanceState     string `xml:"reservationSet>item>instancesSet>item>instanceState>name"`
	StateReason       string `xml:"reservationSet>item>instancesSet>item>stateReason>message"`
	ModificationState string `xml:"volumeModificationSet>item>modificationState"`

	Snapshots []struct {
		ID       string `xml:"snapshotId"`
		VolumeID string `xml:"volumeId"`
		State    string `xml:"status"`
		Message  string `xml:"statusMessage"`
	} `xml:"snapshotSet>item"`
	Volumes []struct {
		ID         string `xml:"volumeId"`
		State      string `xml:"status"`
		Device     string `xml:"attachmentSet>item>device"`
		Attachment string `xml:"attachmentSet>item>status"`
	} `xml:"volumeSet>item"`
	Images []struct {
		State    string `xml:"imageState"`
		Mappings []struct {
			Device     string `xml:"deviceName"`
			SnapshotID string `xml:"ebs>snapshotId"`
		} `xml:"blockDeviceMapping>item"`
	} `xml:"imagesSet>item"`
}

// ec2 calls an action. Its parameters are NAME=VALUE.
func (a *account) ec2(action string, params ...string) (out answer) {
	a.c.t.Helper()
	form := url.Values{"Action": {action}, "Version": {"2016-11-15"}}
	for _, p := range params {
		name, value, _ := strings.Cut(p, "=")
		form.Set(name, value)
	}
	r, err := sigv4test.Post(a.Endpoint, form.Encode(), a.AccessKeyID, a.SecretAccessKey)
	a.c.must(err)
	body, err := send(r)
	if err != nil {
		a.c.t.Fatalf("%s %v: %v", action, params, err)
	}
	a.c.must(xml.Unmarshal(body, &out))
	return out
}

// rest calls S3 or the EBS direct APIs. Its headers are NAME=VALUE.
func (a *account) rest(service, method, path string, body []byte, headers ...string) ([]byte, error) {
	r, err := http.NewRequest(method, strings.TrimSuffix(a.Endpoint, "/")+path, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	for _, h := range headers {
		name, value, _ := strings.Cut(h, "=")
		r.Header.Set(name, value)
	}
	sum := sha256.Sum256(body)
	sigv4test.SignFor(service, r, hex.EncodeToString(sum[:]), a.AccessKeyID, a.SecretAccessKey)
	return send(r)
}

func (a *account) call(service, method, path string, body []byte, headers ...string) []byte {
	a.c.t.Helper()
	out, err := a.rest(service, method, path, body, headers...)
	a.c.must(err)
	return out
}

// awaitState waits until state returns want. A failure ends the test at once.
func (a *account) awaitState(id, want string, state func() string) {
	a.c.t.Helper()
	a.c.await(id+" is "+want, func() error {
		switch got := state(); got {
		case want:
			return nil
		case "error", "failed", "terminated":
			a.c.t.Fatalf("%s is %s, want %s", id, got, want)
		default:
			return fmt.Errorf("it is %s", got)
		}
		return nil
	})
}

func (a *account) awaitSnapshot(id, want string) {
	a.c.t.Helper()
	a.awaitState(id, want, func() string { return a.ec2("DescribeSnapshots", "SnapshotId.1="+id).Snapshots[0].State })
}

func (a *account) awaitVolume(id, want string) {
	a.c.t.Helper()
	a.awaitState(id, want, func() string {
		v := a.ec2("DescribeVolumes", "VolumeId.1="+id).Volumes[0]
		if v.State == "in-use" {
			return v.Attachment
		}
		return v.State
	})
}

func (a *account) awaitInstance(id, want string) {
	a.c.t.Helper()
	a.awaitState(id, want, func() string { return a.ec2("DescribeInstances", "InstanceId.1="+id).InstanceState })
}

// awaitImage returns the snapshots of an image by device, once it is in a state.
func (a *account) awaitImage(id, want string) map[string]string {
	a.c.t.Helper()
	snapshots := map[string]string{}
	a.awaitState(id, want, func() string {
		m := a.ec2("DescribeImages", "ImageId.1="+id).Images[0]
		for _, im := range m.Mappings {
			snapshots[im.Device] = im.SnapshotID
		}
		return m.State
	})
	return snapshots
}

// launch returns a running instance of an image, and its volumes by device.
func (a *account) launch(image string, params ...string) (id string, volumes map[string]string) {
	a.c.t.Helper()
	id = a.ec2("RunInstances", append(params, "ImageId="+image, "InstanceType=t2.nano", "MinCount=1", "MaxCount=1")...).
		InstanceID
	a.awaitInstance(id, "running")
	return id, a.devices(id)
}

// devices returns the volumes of an instance by their device names.
func (a *account) devices(id string) map[string]string {
	a.c.t.Helper()
	volumes := map[string]string{}
	for _, v := range a.ec2("DescribeVolumes", "Filter.1.Name=attachment.instance-id", "Filter.1.Value.1="+id).Volumes {
		volumes[v.Device] = v.ID
	}
	return volumes
}

func (a *account) attach(volume, instance, device string) {
	a.c.t.Helper()
	a.awaitVolume(volume, "available")
	a.ec2("AttachVolume", "VolumeId="+volume, "InstanceId="+instance, "Device="+device)
	a.awaitVolume(volume, "attached")
}

// putSnapshot writes a snapshot through the EBS direct APIs.
func (a *account) putSnapshot(content disk, encrypt bool) string {
	a.c.t.Helper()
	var begun struct{ SnapshotId string }
	start := fmt.Appendf(nil, `{"VolumeSize":%d,"Encrypted":%t}`, content.gib, encrypt)
	a.c.must(json.Unmarshal(a.call("ebs", "POST", "/snapshots", start), &begun))
	for n, b := range content.blocks {
		sum := sha256.Sum256(b)
		a.call("ebs", "PUT", fmt.Sprintf("/snapshots/%s/blocks/%d", begun.SnapshotId, n), b,
			"X-Amz-Data-Length="+strconv.Itoa(len(b)), "X-Amz-Checksum-Algorithm=SHA256",
			"X-Amz-Checksum="+base64.StdEncoding.EncodeToString(sum[:]))
	}
	a.call("ebs", "POST", "/snapshots/completion/"+begun.SnapshotId, nil,
		"X-Amz-ChangedBlocksCount="+strconv.Itoa(len(content.blocks)))
	return begun.SnapshotId
}

// readSnapshot reads a snapshot through the EBS direct APIs.
func (a *account) readSnapshot(id string) (disk, error) {
	got := disk{blocks: map[int64][]byte{}}
	for next := ""; ; {
		body, err := a.rest("ebs", "GET", "/snapshots/"+id+"/blocks"+next, nil)
		if err != nil {
			return got, err
		}
		var list struct {
			Blocks []struct {
				BlockIndex int64
				BlockToken string
			}
			VolumeSize int64
			NextToken  string
		}
		if err := json.Unmarshal(body, &list); err != nil {
			return got, err
		}
		for _, b := range list.Blocks {
			path := fmt.Sprintf("/snapshots/%s/blocks/%d?blockToken=%s", id, b.BlockIndex, url.QueryEscape(b.BlockToken))
			if got.blocks[b.BlockIndex], err = a.rest("ebs", "GET", path, nil); err != nil {
				return got, err
			}
		}
		if got.gib = list.VolumeSize; list.NextToken == "" {
			return got, nil
		}
		next = "?pageToken=" + url.QueryEscape(list.NextToken)
	}
}

// wantSnapshot fails the test unless a snapshot has this content.
func (a *account) wantSnapshot(id string, want disk) {
	a.c.t.Helper()
	got, err := a.readSnapshot(id)
	if err == nil {
		err = got.compare(want)
	}
	if err != nil {
		a.c.t.Fatalf("snapshot %s: %v", id, err)
	}
}
