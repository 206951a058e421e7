// A crawler: its processes share feeds, and each feed is polled by one of them. Configuration: SEAFOAM_* for
// the cluster, PG* for the database. ../../README.md explains the program.
package main

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"log"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/lib/pq"

	"seafoam.internal/seafoam"
)

const (
	interval = 200 * time.Millisecond // between two polls of a feed
	// This writes the token before it reads. From then on, the row refuses earlier processes.
	take  = "UPDATE feed SET token = $1 WHERE name = $2 AND token <= $1 RETURNING polls + 1"
	write = "UPDATE feed SET polls = $3, content = $4 WHERE name = $2 AND token = $1"
)

type crawler struct {
	group    *seafoam.Group
	database *sql.DB
	polling  map[string]func() // stops a feed
}

// fetch returns what a feed contains, or why that is unknown. A real crawler sends an HTTP request.
func fetch(feed string) string {
	content, err := os.ReadFile(feed)
	if err != nil {
		return err.Error()
	}
	return string(content)
}

// poll polls a feed once.
func (c *crawler) poll(feed string) error {
	token, err := c.group.Token(feed)
	if err != nil || token == 0 { // 0: this process must not work on the feed any more
		return err
	}
	var polls int64
	err = c.database.QueryRow(take, int64(token), feed).Scan(&polls)
	if errors.Is(err, sql.ErrNoRows) {
		return nil // a later process was here first
	} else if err != nil {
		return err
	}
	done, err := c.database.Exec(write, int64(token), feed, polls, fetch(feed))
	if err != nil {
		return err
	}
	if rows, err := done.RowsAffected(); err != nil || rows == 0 {
		fmt.Printf("%s: too late\n", feed)
		return err
	}
	fmt.Printf("%s: poll %d\n", feed, polls)
	return nil
}

// start polls a feed until the returned function is called, which waits for the end.
func (c *crawler) start(feed string) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan struct{})
	go func() {
		defer close(done)
		for ctx.Err() == nil {
			if err := c.poll(feed); err != nil {
				log.Fatal(err) // other processes poll the feeds of this one
			}
			select {
			case <-ctx.Done():
			case <-time.After(interval):
			}
		}
	}()
	return func() { cancel(); <-done }
}

// work stops polling the removed feeds, and starts the added ones. Other processes begin when it returns.
func (c *crawler) work(added, removed []string) error {
	for _, feed := range removed {
		c.polling[feed]()
		delete(c.polling, feed)
	}
	for _, feed := range added {
		c.polling[feed] = c.start(feed)
	}
	return nil
}

func run(ctx context.Context) error {
	database, err := sql.Open("postgres", "sslmode=disable")
	if err != nil {
		return err
	}
	defer database.Close()
	var feeds []string
	if err := database.QueryRow("SELECT array_agg(name) FROM feed").Scan(pq.Array(&feeds)); err != nil {
		return err
	}
	cluster, err := seafoam.Start(ctx)
	if err != nil {
		return err
	}
	defer cluster.Close()
	group, err := cluster.Group("crawler")
	if err != nil {
		return err
	}
	if err := group.ShareExclusively(feeds, 1); err != nil {
		return err
	}
	c := &crawler{group: group, database: database, polling: map[string]func(){}}
	err = group.Serve(ctx, seafoam.Handlers{Work: c.work}) // stops the feeds before it ends
	if ctx.Err() == nil {
		return err
	}
	return cluster.Leave(context.Background())
}

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM, os.Interrupt)
	defer stop()
	if err := run(ctx); err != nil {
		log.Fatal(err)
	}
}
