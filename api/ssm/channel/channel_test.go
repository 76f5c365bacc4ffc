package channel

import (
	"bytes"
	"encoding/hex"
	"math/rand/v2"
	"reflect"
	"strings"
	"testing"
	"testing/synctest"
	"time"
	"uuid"
)

func TestLayout(t *testing.T) {
	frame := Message{Type: "ab", Sequence: 7, ID: uuid.MustParse("00010203-0405-0607-0809-0a0b0c0d0e0f"), PayloadType: 3,
		Payload: []byte("abc")}.Encode()
	clear(frame[40:48]) // the time
	want := "00000074" + "6162" + strings.Repeat("20", 30) + "00000001" + "0000000000000000" + "0000000000000007" +
		"0000000000000000" + "08090a0b0c0d0e0f0001020304050607" +
		"ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad" + "00000003" + "00000003" + "616263"
	if got := hex.EncodeToString(frame); got != want {
		t.Errorf("frame = %s, want %s", got, want)
	}
	for n := range frame {
		if _, err := Parse(frame[:n]); err == nil {
			t.Errorf("the first %d bytes were accepted", n)
		}
	}
}

func FuzzParse(f *testing.F) {
	f.Add(Frame(TypeAck, ack{Sequence: 1}))
	f.Add(Message{Type: TypeOutput, PayloadType: PayloadData}.Encode())
	f.Fuzz(func(t *testing.T, frame []byte) {
		m, err := Parse(frame)
		if err != nil {
			return
		}
		if again, err := Parse(m.Encode()); err != nil || !reflect.DeepEqual(again, m) {
			t.Errorf("%+v came back as %+v, %v", m, again, err)
		}
		if s := NewStream(TypeInput, func([]byte) {}); len(s.Receive(m))+len(s.Receive(m)) > 1 {
			t.Errorf("%+v was delivered twice", m)
		}
	})
}

func TestStreamSurvivesLoss(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var want, got []byte
		frames, random := make(chan []byte, 10*window), rand.New(rand.NewPCG(1, 2))
		write := func(frame []byte) { frames <- frame }
		sender, receiver := NewStream(TypeInput, write), NewStream(TypeOutput, write)
		for n := range 3 * window {
			want = append(want, byte(n))
		}
		go sender.Retransmit(t.Context())
		go func() {
			for _, b := range want {
				sender.Send(t.Context(), PayloadData, []byte{b})
			}
		}()
		for {
			select {
			case frame := <-frames:
				switch m, _ := Parse(frame); {
				case random.IntN(10) == 0:
				case m.Type == TypeAck:
					sender.Receive(m)
				default:
					for _, m := range receiver.Receive(m) {
						got = append(got, m.Payload...)
					}
				}
			case <-time.After(time.Minute):
				if !bytes.Equal(got, want) {
					t.Errorf("received %v", got)
				}
				return
			}
		}
	})
}
