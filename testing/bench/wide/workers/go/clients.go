package main

import (
	"bytes"
	"fmt"
	"io"
	"maps"
	"os"
	"strings"
	"time"

	"github.com/hashicorp/memberlist"
	"github.com/jackc/pgx/v5"
	"github.com/nats-io/nats.go"
	"github.com/redis/go-redis/v9"
	etcd "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
)

var (
	list       *memberlist.Memberlist
	broker     *nats.Conn
	store      *redis.Client
	database   *pgx.Conn
	statements []string
	session    *concurrency.Session
)

// addMember starts a node of memberlist that neither probes nor gossips. The first one stays, and
// lists the others as alive.
func addMember(number int) {
	config := memberlist.DefaultLANConfig()
	config.Name, config.LogOutput = fmt.Sprint("member-", number), io.Discard
	config.BindAddr, config.BindPort, config.EnableCompression = "127.0.0.1", 0, false
	config.ProbeInterval, config.GossipInterval, config.PushPullInterval = 0, 0, 0
	member := must(memberlist.Create(config))
	if list == nil {
		list = member
		return
	}
	must(list.Join([]string{member.LocalNode().Address()}))
	check(member.Shutdown())
}

func subscribe(subject string) {
	must(broker.Subscribe(subject, func(message *nats.Msg) {
		if message.Reply == "" {
			received.Add(1)
		} else {
			check(message.Respond(respond(message.Data)))
		}
	}))
	check(broker.Flush())
}

func ask(request []byte) []byte { return must(broker.Request("b", request, time.Minute)).Data }

func execute(statement, name string) {
	expect(must(database.Exec(ctx, statement, name)).RowsAffected() == 1)
}

func lockInEtcd(name string, work func()) {
	mutex := concurrency.NewMutex(session, name)
	check(mutex.Lock(ctx))
	work()
	check(mutex.Unlock(ctx))
}

func init() {
	maps.Copy(operations, map[string]func(int){
		"memberlist.add": addMember,
		"memberlist.members": func(n int) {
			nodes := list.Members()
			expect(len(nodes) == size && nodes[n&1].Name != "")
		},
		"nats.connect": func(int) {
			broker = must(nats.Connect(os.Getenv("WIDE_NATS")))
			subscribe(os.Getenv("SEAFOAM_NAME"))
		},
		"nats.request": func(int) { expect(bytes.Equal(ask(payload), payload)) },
		"nats.post": func(int) {
			sendBurst(func() error { return broker.Publish("b", payload) }, func() []byte { return ask(nil) })
		},
		"nats.drain": func(int) {
			closed := broker.StatusChanged(nats.CLOSED)
			check(broker.Drain())
			<-closed
		},
		"redis.connect": func(int) {
			store = redis.NewClient(&redis.Options{Addr: fmt.Sprint("127.0.0.1:", size), Protocol: 2})
		},
		"redis.set": func(n int) { check(store.Set(ctx, keys[n%mapKeys], payload, 0).Err()) },
		"redis.wait": func(n int) {
			pipeline := store.Pipeline()
			pipeline.Set(ctx, keys[n%mapKeys], payload, 0)
			replicas := pipeline.Do(ctx, "WAIT", 2, 0)
			must(pipeline.Exec(ctx))
			expect(must(replicas.Int()) == 2)
		},
		"redis.get": func(n int) { expect(bytes.Equal(must(store.Get(ctx, keys[n%mapKeys]).Bytes()), payload)) },
		"sql.prepare": func(int) {
			if database == nil {
				database = must(pgx.Connect(ctx, "")) // it prepares each statement at its first use
			}
			statements = strings.Split(os.Getenv(fmt.Sprint("WIDE_SQL_", size)), ";")
		},
		"sql": func(n int) {
			for _, statement := range statements {
				execute(statement, nameOf(n))
			}
		},
		"sql.contend": func(int) {
			execute(statements[0], "contended")
			exclusive()
			execute(statements[1], "contended")
		},
		"etcd.connect": func(int) {
			client := must(etcd.NewFromURLs(strings.Fields(os.Getenv("WIDE_ETCD"))))
			session = must(concurrency.NewSession(client))
		},
		"etcd.put":     func(int) { must(session.Client().Put(ctx, keys[0], string(payload))) },
		"etcd.get":     func(int) { expect(bytes.Equal(must(session.Client().Get(ctx, keys[0])).Kvs[0].Value, payload)) },
		"etcd.lock":    func(n int) { lockInEtcd(nameOf(n), func() {}) },
		"etcd.contend": func(int) { lockInEtcd("contended", exclusive) },
	})
}
