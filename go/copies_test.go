package seafoam_test

import (
	"bytes"
	"runtime"
	"slices"
	"testing"

	"seafoam.internal/seafoam"
)

// The sizes are on both sides of the limits for a lent payload, a buffer and a loan.
func TestShortAndLongPayloadsStayIntactAfterTheirBatch(t *testing.T) {
	t.Parallel()
	sender, receiver := subscribed(t)
	var sent, received [][]byte
	for index, size := range slices.Repeat([]int{0, 16, 2047, 2048, 20_000, 1, 200_000, 1_100_000}, 3) {
		sent = append(sent, bytes.Repeat([]byte{byte(index)}, size))
		must(t, sender.PostSubject("room", sent[index]))
	}
	for len(received) < len(sent) {
		if message, ok := must1(receiver.Next(soon(t)))(t).(*seafoam.SubjectMessageEvent); ok {
			received = append(received, message.Bytes)
			_ = append(message.Bytes, "must not reach the next payload"...)
		}
	}
	runtime.GC()
	for index := range sent {
		if !bytes.Equal(sent[index], received[index]) {
			t.Errorf("payload %d of %d bytes differs", index, len(sent[index]))
		}
	}
}
