// A cache that every process holds in full: reads are local, and a write reaches all processes. The
// program serves it over HTTP: PUT and GET /KEY. docs/reference/groups.md explains it.
//
//	export SEAFOAM_CLUSTER_NAME=shop
//	PORT=8080 go run ./cache     # and again with another PORT
package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"io"
	"log"
	"net/http"
	"os"
	"os/signal"
	"sync"
	"syscall"
	"time"

	"seafoam.internal/seafoam"
)

// entry is a value with the time at which it was written. The newest one counts.
type entry struct {
	Value string
	At    time.Time
}

type cache struct {
	group   *seafoam.Group
	lock    sync.RWMutex
	entries map[string]entry
}

func (c *cache) get(key string) string {
	c.lock.RLock()
	defer c.lock.RUnlock()
	return c.entries[key].Value
}

func open(cluster *seafoam.Cluster) (*cache, error) {
	group, err := cluster.Group("cache", seafoam.SharesState())
	if err != nil {
		return nil, err
	}
	return &cache{group: group, entries: map[string]entry{}}, nil
}

// serve exchanges entries with the other processes until ctx is done.
func (c *cache) serve(ctx context.Context) error {
	merge := func(_ *seafoam.Node, bytes []byte) error { return c.merge(bytes) }
	return c.group.Serve(ctx, seafoam.Handlers{Message: merge, Merge: merge, State: c.state})
}

// put returns when all other processes have received the value.
func (c *cache) put(ctx context.Context, key, value string) error {
	bytes, err := json.Marshal(map[string]entry{key: {value, time.Now()}})
	if err != nil {
		return err
	}
	if err := c.merge(bytes); err != nil {
		return err
	}
	_, err = c.group.Publish(ctx, bytes)
	return err
}

func (c *cache) state() []byte {
	c.lock.RLock()
	defer c.lock.RUnlock()
	bytes, _ := json.Marshal(c.entries) // a map of texts and times cannot fail
	return bytes
}

func (c *cache) merge(bytes []byte) error {
	var entries map[string]entry
	if err := json.Unmarshal(bytes, &entries); err != nil {
		return err
	}
	c.lock.Lock()
	defer c.lock.Unlock()
	for key, entry := range entries {
		if entry.At.After(c.entries[key].At) {
			c.entries[key] = entry
		}
	}
	return nil
}

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM, os.Interrupt)
	defer stop()
	cluster, err := seafoam.Start(ctx) // configured by SEAFOAM_...
	if err != nil {
		log.Fatal(err)
	}
	defer cluster.Close()
	values, err := open(cluster)
	if err != nil {
		log.Fatal(err)
	}
	go listen(ctx, values)
	if err := values.serve(ctx); ctx.Err() == nil {
		log.Fatal(err)
	}
	if err := cluster.Leave(context.Background()); err != nil {
		log.Print(err)
	}
}

// listen answers HTTP requests.
func listen(ctx context.Context, values *cache) {
	// Another process has the earlier entries. The first one finds nobody.
	wait, cancel := context.WithTimeout(ctx, 3*time.Second)
	if err := values.group.Ready(wait, 2); err != nil && !errors.Is(err, context.DeadlineExceeded) {
		log.Print(err)
	}
	cancel()
	http.HandleFunc("GET /{key}", func(response http.ResponseWriter, request *http.Request) {
		_, _ = io.WriteString(response, values.get(request.PathValue("key")))
	})
	http.HandleFunc("PUT /{key}", func(response http.ResponseWriter, request *http.Request) {
		value, err := io.ReadAll(http.MaxBytesReader(response, request.Body, 1<<20))
		if err == nil {
			err = values.put(request.Context(), request.PathValue("key"), string(value))
		}
		if err != nil {
			http.Error(response, err.Error(), http.StatusBadRequest)
		}
	})
	log.Fatal(http.ListenAndServe("127.0.0.1:"+cmp.Or(os.Getenv("PORT"), "8080"), nil))
}
