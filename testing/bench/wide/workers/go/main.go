// The worker for Go. team.py describes the protocol.
package main

import (
	"bytes"
	"context"
	"fmt"
	"log"
	"os"
	"strconv"
	"sync/atomic"
	"time"
)

const (
	keyCount = 1024
	mapKeys  = 16
	burst    = 100
)

var (
	ctx        = context.Background()
	operations = map[string]func(number int){}
	operation  string
	keys       [keyCount]string
	size       int
	payload    []byte
	sent       int64
	received   atomic.Int64
)

func check(err error) {
	if err != nil {
		log.Fatalf("%s: %v", operation, err)
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

func expect(isRight bool) {
	if !isRight {
		log.Fatalf("%s: wrong result", operation)
	}
}

func nameOf(number int) string { return keys[0] + "-" + strconv.Itoa(number) }

// respond returns a request's bytes, or for an empty request the number of received messages.
func respond(request []byte) []byte {
	if len(request) > 0 {
		return request
	}
	return strconv.AppendInt(nil, received.Load(), 10)
}

// sendBurst sends messages, and waits until the receiver has counted them.
func sendBurst(send func() error, ask func() []byte) {
	for range burst {
		check(send())
	}
	for sent += burst; must(strconv.ParseInt(string(ask()), 10, 64)) != sent; {
	}
}

// exclusive fails if another worker is in it at the same time.
func exclusive() {
	check(os.Mkdir("/dev/shm/held", 0o700))
	check(os.Remove("/dev/shm/held"))
}

func main() {
	for index := range keys {
		keys[index] = fmt.Sprint(os.Getenv("WIDE_KEY"), ":", index)
	}
	for {
		var first, count int
		if _, err := fmt.Scanln(&operation, &size, &first, &count); err != nil {
			return
		}
		if len(payload) != size {
			payload = bytes.Repeat([]byte("x"), size)
		}
		step, start := operations[operation], time.Now()
		for number := first; number < first+count; number++ {
			step(number)
		}
		fmt.Println("done", time.Since(start).Nanoseconds())
	}
}
