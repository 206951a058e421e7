// The worker of the messaging benchmark in Go. worker.py describes its arguments and lines.
package main

import (
	"bufio"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/nats-io/nats.go"
	"golang.org/x/sys/unix"
	"seafoam.internal/seafoam"
)

const last, timed, hello = 1, 2, 4
const leadIn = 20

var (
	system, role, secrets = strings.TrimPrefix(os.Args[1], "go-"), os.Args[2], strings.Join(os.Args[6:], "")
	me, port, n           = number(os.Args[3]), number(os.Args[4]), number(os.Args[5])
	topics                = map[string]int{"t1": 1, "t8": min(8, n), "all": n, "own": n, "mesh": n}
	count                 atomic.Int64
	lock                  sync.Mutex
	marks                 int
	delays                []int64
)

type sender func(topic string, messages [][]byte)
type requester func(data []byte)

func must[T any](value T, err error) T { check(err); return value }
func number(text string) int           { return must(strconv.Atoi(text)) }

func check(err error) {
	if err != nil {
		panic(err)
	}
}

func now() int64 {
	var t unix.Timespec
	check(unix.ClockGettime(unix.CLOCK_MONOTONIC, &t))
	return t.Nano()
}

func percentile(values []int64, percent int) int64 {
	slices.Sort(values)
	return append(values, 0)[len(values)*percent/100]
}

func take(data []byte) {
	if data[0] != hello {
		count.Add(1)
	}
	if data[0] == 0 {
		return
	}
	lock.Lock()
	defer lock.Unlock()
	turn := binary.LittleEndian.Uint32(data[4:])
	if data[0]&hello != 0 {
		fmt.Println("hello", turn, now())
	}
	if data[0]&timed != 0 {
		delays = append(delays, now()-int64(binary.LittleEndian.Uint64(data[8:])))
	}
	if data[0]&last != 0 {
		if marks++; marks >= int(data[3]) {
			fmt.Println("got", turn, count.Swap(0), now(), percentile(delays, 50), percentile(delays, 99))
			marks, delays = 0, nil
		}
	}
}

func payload(size, turn, flags, to, awaited int) []byte {
	data := make([]byte, size)
	copy(data, []byte{byte(flags), byte(to), byte(me), byte(awaited)})
	binary.LittleEndian.PutUint32(data[4:], uint32(turn))
	binary.LittleEndian.PutUint64(data[8:], uint64(now()))
	return data
}

func names(prefix string) (all []string) {
	for i := range n {
		all = append(all, fmt.Sprint(prefix, i))
	}
	return all
}

func runSeafoam() (sender, requester) {
	ctx := context.Background()
	cluster, groups, own := must(seafoam.Start(ctx)), map[string]*seafoam.Group{}, names("own.")
	for _, topic := range []string{"t1", "t8", "all", "own"} {
		if role == "sender" || role == "newcomer" && topic == "t1" {
			groups[topic] = must(cluster.Group(topic, seafoam.OnlySends()))
		} else if role == "receiver" && topics[topic] > me {
			groups[topic] = must(cluster.Group(topic))
			go groups[topic].Serve(ctx, seafoam.Handlers{
				Message:        func(_ *seafoam.Node, data []byte) error { take(data); return nil },
				SubjectMessage: func(_ *seafoam.Node, _ string, data []byte) error { take(data); return nil },
				Request:        func(_ *seafoam.Node, data []byte) ([]byte, error) { return data, nil },
			})
		}
	}
	groups["mesh"] = groups["all"]
	if role == "receiver" {
		check(groups["own"].Subscribe(ctx, own[me]))
	}
	if me == 0 {
		go func() {
			for event := range cluster.Events(ctx) {
				if it, ok := event.(*seafoam.StatusEvent); ok && it.Status.String() == "dead" {
					fmt.Println("gone", it.Node.Name[1:], now())
				}
			}
		}()
	}
	if role == "newcomer" {
		check(groups["t1"].Settled(ctx))
	}
	return func(topic string, messages [][]byte) {
		group := groups[topic]
		for _, data := range messages {
			if topic == "own" {
				check(group.PostSubject(own[data[1]], data))
			} else {
				check(group.Post(data))
			}
		}
	}, func(data []byte) { must(groups["t1"].Request(ctx, "n0", data)) }
}

func runNats() (sender, requester) {
	connect := func(user string, options ...nats.Option) *nats.Conn {
		if secrets != "" {
			options = append(options, nats.RootCAs(secrets+"/ca.pem"))
		}
		return must(nats.Connect(fmt.Sprint("nats://127.0.0.1:", port), append(options, nats.UserInfo(user, user))...))
	}
	client, own := connect("app", nats.Name(fmt.Sprint("n", me)), nats.NoEcho()), names("own.")
	if role == "receiver" {
		for _, subject := range []string{"t1", "t8", "all", own[me]} {
			if subject == own[me] || topics[subject] > me {
				must(client.Subscribe(subject, func(it *nats.Msg) { take(it.Data) }))
			}
		}
	}
	if me == 0 {
		must(client.Subscribe("rpc", func(it *nats.Msg) { check(it.Respond(it.Data)) }))
		must(connect("sys").Subscribe("$SYS.ACCOUNT.*.DISCONNECT", func(it *nats.Msg) {
			var event struct{ Client struct{ Name string } }
			if json.Unmarshal(it.Data, &event) == nil && event.Client.Name != "" {
				fmt.Println("gone", event.Client.Name[1:], now())
			}
		}))
	}
	return func(topic string, messages [][]byte) {
		subject := strings.Replace(topic, "mesh", "all", 1)
		for _, data := range messages {
			if topic == "own" {
				subject = own[data[1]]
			}
			check(client.Publish(subject, data))
		}
	}, func(data []byte) { must(client.Request("rpc", data, 5*time.Second)) }
}

// The floor: a length before each message, no acknowledgement and no repair.
func runSockets() (sender, requester) {
	address := func(index int) string { return fmt.Sprint("127.0.0.1:", port+index) }
	config := &tls.Config{RootCAs: x509.NewCertPool(), ServerName: "localhost"}
	if secrets != "" {
		config.RootCAs.AppendCertsFromPEM(must(os.ReadFile(secrets + "/ca.pem")))
		config.Certificates = []tls.Certificate{must(tls.LoadX509KeyPair(secrets+"/cert.pem", secrets+"/key.pem"))}
	}
	dial := func(index int, purpose byte) net.Conn {
		link := must(net.Dial("tcp", address(index)))
		if secrets != "" {
			link = tls.Client(link, config)
		}
		must(link.Write([]byte{purpose, byte(me)}))
		return link
	}
	read := func(link net.Conn) {
		in, first := bufio.NewReaderSize(link, 65536), make([]byte, 2)
		must(io.ReadFull(in, first))
		for data := make([]byte, 100); first[0] == 1; must(link.Write(data)) {
			must(io.ReadFull(in, data))
		}
		for head, err := in.Peek(2); err == nil; head, err = in.Peek(2) {
			frame := must(in.Peek(2 + int(binary.BigEndian.Uint16(head))))
			take(frame[2:])
			must(in.Discard(len(frame)))
		}
	}
	if role == "receiver" {
		server := must(net.Listen("tcp", address(me)))
		if secrets != "" {
			server = tls.NewListener(server, config)
		}
		go func() {
			for {
				go read(must(server.Accept()))
			}
		}()
	}
	writers, rpc := make([]*bufio.Writer, n), sync.OnceValue(func() net.Conn { return dial(0, 1) })
	return func(topic string, messages [][]byte) {
		head := binary.BigEndian.AppendUint16(nil, uint16(len(messages[0])))
		for i := range topics[topic] {
			if i == me {
				continue
			}
			if writers[i] == nil {
				writers[i] = bufio.NewWriterSize(dial(i, 0), 200_000)
			}
			for _, data := range messages {
				if data[1] == 255 || int(data[1]) == i {
					must(writers[i].Write(head))
					must(writers[i].Write(data))
				}
			}
			check(writers[i].Flush())
		}
	}, func(data []byte) { must(rpc().Write(data)); must(io.ReadFull(rpc(), data)) }
}

func main() {
	send, request := map[string]func() (sender, requester){"seafoam": runSeafoam, "nats": runNats, "sockets": runSockets}[system]()
	if role == "newcomer" {
		send("t1", [][]byte{payload(100, me, hello, 255, 1)})
	}
	fmt.Println("up")
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		words := strings.Fields(lines.Text())
		topic, size := words[1], number(words[2])
		if words[0] == "rtt" {
			var times []int64
			data, end := make([]byte, 100), now()+int64(size)*1e6
			for start := now(); start < end || times == nil; start = now() {
				request(data)
				times = append(times, now()-start)
			}
			slices.Sort(times)
			fmt.Println("rtt", len(times), times[len(times)/2], times[len(times)*99/100])
			continue
		}
		total, turn, targets, awaited := number(words[3]), number(words[4]), 1, 1
		if words[0] == "paced" {
			start, to := now(), 255
			if topic == "stream" {
				topic, to = "own", 0
				send(topic, slices.Repeat([][]byte{payload(size, turn, 0, to, 1)}, leadIn))
			}
			for i := range total {
				time.Sleep(time.Duration(start + int64(i*number(words[5])*1000) - now()))
				send(topic, [][]byte{payload(size, turn, timed|(i+1)/total*last, to, 1)})
			}
			fmt.Println("sent", turn, start)
			continue
		}
		to := func(int) int { return 255 }
		if topic == "own" {
			targets, to = n, func(i int) int { return i % n }
		} else if topic == "mesh" {
			awaited = n - 1
		}
		messages := make([][]byte, total)
		for i := range messages {
			if i >= total-targets {
				messages[i] = payload(size, turn, last, to(i), awaited)
			} else if i >= targets {
				messages[i] = messages[i-targets]
			} else {
				messages[i] = payload(size, turn, 0, to(i), 1)
			}
		}
		for i := range min(targets, total-targets) {
			messages[(total/targets-1)/2*targets+i] = payload(size, turn, timed, to(i), 1)
		}
		start := now()
		send(topic, messages)
		fmt.Println("sent", turn, start)
	}
}
