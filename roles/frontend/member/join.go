package member

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"eucad/roles/config"
	"eucad/roles/peer"
	"eucad/store/base/file"
)

// joinedFile, in the state directory, is written last when a front end joins.
const joinedFile = "joined.json"

// Joined says how a front end joined its cloud. It is zero for the first front end.
type Joined struct {
	Token   string `json:"token"`   // ID
	Address string `json:"address"` // of the leader at that time
}

// ReadJoined returns how the front end in dir joined.
func ReadJoined(dir string) (j Joined, err error) {
	path := filepath.Join(dir, joinedFile)
	b, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return j, nil
	}
	if err == nil {
		err = json.Unmarshal(b, &j)
	}
	if err != nil {
		return j, fmt.Errorf("read %s: %w", path, err)
	}
	return j, nil
}

// ErrUnreachable is in the error of a Join that is worth repeating.
var ErrUnreachable = errors.New("the leader cannot be reached")

// Join makes this host a front end of the cloud whose leader is at c.Join. It saves the cloud's keys and the
// database's URL in c.Dir. If it is interrupted, it can be repeated with the same token.
func Join(ctx context.Context, c config.Config, name, token string) error {
	t, err := peer.ParseToken(token)
	if err != nil {
		return err
	}
	if t.Role != peer.FrontEnd {
		return fmt.Errorf("the token is for a %s, but this host is to be a front end: create a token with "+
			"eucad token create --role frontend", t.Role)
	}
	if err := checkUnused(c.Dir, t); err != nil {
		return err
	}
	k, err := fetchKeys(ctx, c, name, token)
	if code := peer.ErrorCode(err); err != nil && (code == "" || code == peer.Internal) {
		return fmt.Errorf("%w at %s (only the leader listens; eucad frontend list names it): %w", ErrUnreachable, c.Join, err)
	}
	if err != nil {
		return err
	}
	if err := k.save(c.Dir); err != nil {
		return err
	}
	if c.Database == "" {
		c.Database = k.Database
	}
	if err := c.RecordDatabase(); err != nil {
		return err
	}
	b, _ := json.Marshal(Joined{Token: t.ID, Address: c.Join}) // of strings
	return file.Write(filepath.Join(c.Dir, joinedFile), b)
}

// checkUnused returns an error if dir has the keys of another cloud than the token's, which joining would replace.
func checkUnused(dir string, t peer.Token) error {
	if !exists(dir, storeKeyFile) {
		return nil
	}
	if exists(dir, hostCAFile) {
		ca, err := peer.OpenCA(filepath.Join(dir, filepath.Dir(hostCAFile)))
		if err != nil || ca.Fingerprint() == t.CA {
			return err
		}
	}
	return fmt.Errorf("%s belongs to the front end of another cloud: choose another --dir or, if that cloud is no "+
		"longer needed, run eucad purge --yes", dir)
}

func fetchKeys(ctx context.Context, c config.Config, name, token string) (k Keys, err error) {
	creds, err := peer.Join(ctx, peer.JoinOptions{Token: token, Address: c.Join, Name: name, Role: peer.FrontEnd,
		Dir: filepath.Join(c.Dir, peerDir), Transient: true, Version: config.Version})
	if err != nil {
		return k, err
	}
	leader, address := creds.Server()
	client := peer.NewClient(peer.ClientOptions{Address: address, Peer: leader, Credentials: creds,
		Version: config.Version})
	defer client.Close()
	err = client.Call(ctx, "GET", KeysPath, nil, &k)
	return k, err
}
