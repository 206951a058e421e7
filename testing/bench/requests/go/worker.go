// The worker for Go. run.py describes its arguments and commands.
package main

import (
	"bufio"
	"context"
	"fmt"
	"iter"
	"log"
	"os"
	"slices"
	"time"
)

var background = context.Background()

type (
	streamCall  func(payload []byte) iter.Seq2[[]byte, error]
	requestCall func(payload []byte) ([]byte, error)
)

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

func expect(got, wanted int) {
	if got != wanted {
		log.Fatalf("got %d instead of %d", got, wanted)
	}
}

// obey prints the result of measure for each command.
func obey(measure func(command string, count, size int) float64) {
	fmt.Println("ready")
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		var command string
		var count, size int
		must(fmt.Sscan(lines.Text(), &command, &count, &size))
		fmt.Println("result", measure(command, count, size))
	}
}

// sendParts sends the parts that a request asks for.
func sendParts(payload []byte, send func([]byte) error) error {
	var count, size int
	must(fmt.Sscan(string(payload), &count, &size))
	part := make([]byte, size)
	for range count {
		if err := send(part); err != nil {
			return err
		}
	}
	return nil
}

// read reads a whole stream, and returns the time to its first part.
func read(stream streamCall, count, size int) (first time.Duration) {
	payload, received := fmt.Appendf(nil, "%d %d", count, size), 0
	begun := time.Now()
	for part, err := range stream(payload) {
		check(err)
		if received == 0 {
			first = time.Since(begun)
		}
		received += len(part)
	}
	expect(received, count*size)
	return first
}

func call(stream streamCall, request requestCall) {
	obey(func(command string, count, size int) float64 {
		if command == "parts" {
			begun := time.Now()
			read(stream, count, size)
			return float64(count) / time.Since(begun).Seconds()
		}
		delays, payload := make([]time.Duration, count), make([]byte, size)
		for index := range delays {
			if command == "first" {
				delays[index] = read(stream, 2, size)
			} else {
				begun := time.Now()
				expect(len(must(request(payload))), size)
				delays[index] = time.Since(begun)
			}
		}
		slices.Sort(delays)
		return delays[count/2].Seconds() * 1e6
	})
}

func lookUp(ownerAmong func(members int) func(key string) string) {
	var keys [1024]string
	for number := range keys {
		keys[number] = fmt.Sprint("session-", number)
	}
	obey(func(_ string, count, members int) float64 {
		owner := ownerAmong(members)
		begun := time.Now()
		for index := range count {
			if owner(keys[index%len(keys)]) == "" {
				log.Fatal("a key has no owner")
			}
		}
		return float64(count) / time.Since(begun).Seconds()
	})
}

func main() {
	switch system, role := os.Args[1], os.Args[2]; {
	case system == "seafoam":
		withSeafoam(role)
	case role == "server":
		serveGrpc()
	case role == "client":
		callGrpc(os.Args[3])
	default:
		lookUpInRing()
	}
}
