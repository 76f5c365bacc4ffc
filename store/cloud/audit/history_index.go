package audit

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"hash/crc32"
	"io/fs"
	"os"
	"slices"
	"time"
)

// indexSpeed is about how many bytes a processor indexes in a millisecond.
const indexSpeed = 500 << 10

// A posting is a line that may be in an account's history.
type posting struct {
	time, offset, length uint32
	id                   uint32 // a hash
	name                 uint16 // likewise
	readOnly, listing    bool
	recovered            bool // it may be one that Mend has written
}

// postings are those of one account in one file. They are oldest first, unless a clock or a slow call has mixed them.
type postings struct {
	all   []posting
	mixed bool
}

func hashID(id []byte) uint32 { return crc32.ChecksumIEEE(id) }

func hashName(name []byte) uint16 { return uint16(crc32.ChecksumIEEE(name)) }

// post adds the line at the end of x to the accounts that may see it, so that no account pays for the lines of others.
// It decides nothing: History asks inHistoryOf about each record.
func (x *fileIndex) post(line, head, tail []byte, at uint32) {
	if string(field(tail, `"eventCategory":"`)) != Management {
		return
	}
	name := field(head, `"eventName":"`)
	p := posting{time: at, offset: uint32(x.size), length: uint32(len(line)), id: hashID(field(tail, `"eventID":"`)),
		name: hashName(name), readOnly: bytes.Contains(tail, []byte(`"readOnly":true`)), listing: IsListing(string(name))}
	p.recovered = !p.readOnly && bytes.HasPrefix(line[len(head):], []byte(`"requestParameters":null`)) &&
		field(head, `"userAgent":"`) == nil && field(head, `"errorCode":"`) == nil
	caller, recipient := field(head, `"accountId":"`), field(tail, `"recipientAccountId":"`)
	outsider := len(caller) > 0 || string(field(head, `"type":"`)) == unknown
	if bytes.Equal(caller, recipient) || outsider && field(head, `"errorCode":"`) != nil {
		recipient = nil
	}
	for _, account := range [...][]byte{caller, recipient} {
		if len(account) == 0 {
			continue
		}
		list := x.accounts[string(account)]
		if list == nil {
			if x.accounts == nil {
				x.accounts = map[string]*postings{}
			}
			list = &postings{}
			x.accounts[string(account)] = list
		}
		list.mixed = list.mixed || len(list.all) > 0 && at < list.all[len(list.all)-1].time
		list.all = append(list.all, p)
	}
}

// postingsOf returns those of an account, oldest first. x.mu is held, but the result stays valid without it.
func (x *fileIndex) postingsOf(account string) []posting {
	list := x.accounts[account]
	if list == nil {
		return nil
	}
	if list.mixed {
		list.all, list.mixed = slices.Clone(list.all), false
		slices.SortStableFunc(list.all, func(a, b posting) int { return cmp.Compare(a.time, b.time) })
	}
	return list.all
}

// between returns those of sorted postings whose time is in a range, which includes both ends.
func between(all []posting, from, to uint32) []posting {
	byTime := func(p posting, at int64) int { return cmp.Compare(int64(p.time), at) }
	first, _ := slices.BinarySearchFunc(all, int64(from), byTime)
	end, _ := slices.BinarySearchFunc(all, int64(to)+1, byTime)
	return all[first:max(first, end)]
}

// loadPostings returns an account's postings in a file of about that size. It opens only a file that is not indexed.
func (t *Trail) loadPostings(ctx context.Context, j *journal, n int, size int64, q *Lookup) ([]posting, error) {
	x := j.index(n)
	x.mu.Lock()
	missing, all := size-x.size, x.postingsOf(q.Account)
	x.mu.Unlock()
	if missing == 0 {
		return all, nil
	}
	if err := q.Spend(ctx, time.Duration(max(missing, 0)/indexSpeed)*time.Millisecond); err != nil {
		return nil, err
	}
	file, err := os.Open(j.path(n))
	if errors.Is(err, fs.ErrNotExist) { // it has expired
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	defer file.Close()
	if size, err = t.measure(file, x); err != nil {
		return nil, err
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	err = x.extend(file, size)
	return x.postingsOf(q.Account), err
}
