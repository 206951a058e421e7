// The agent in Go. ../README.md describes its roles.
package main

import (
	"fmt"
	"log"
	"os"
)

// say prints one line. A single write keeps it apart from the lines of other goroutines.
func say(format string, fields ...any) {
	fmt.Printf(format+"\n", fields...)
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

func main() {
	switch role, arguments := os.Args[1], os.Args[2:]; role {
	case "member":
		runMember()
	case "listener":
		runListener(arguments[0])
	case "caller":
		runCaller(arguments[0], arguments[1], []byte(arguments[2]))
	case "holder":
		runHolder(arguments)
	case "nested":
		runNested(arguments)
	default:
		log.Fatalf("%s is not a role", role)
	}
}
