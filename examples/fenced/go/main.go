// A job that runs in one process of many, and whose late writes a database refuses. Configuration:
// SEAFOAM_* for the cluster, PG* for the database, JOB for the row. ../README.md says what it prints,
// and what PAUSE_BEFORE is for.
package main

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"log"
	"os"
	"os/signal"
	"strconv"
	"syscall"
	"time"

	_ "github.com/lib/pq"

	"seafoam.internal/seafoam"
)

func say(event string, term uint64) { fmt.Printf("{\"event\":%q,\"term\":%d}\n", event, term) }

// begin writes the term into the row, then returns what the row holds. From here on the database refuses writes of
// earlier terms. A row that was read before could still be changed by the last leader. The error is sql.ErrNoRows if a
// later term is there.
func begin(term uint64, database *sql.DB) (runs int64, err error) {
	err = database.QueryRow(
		"UPDATE job SET fence = $1 WHERE name = $2 AND fence <= $1 RETURNING runs",
		int64(term), os.Getenv("JOB")).Scan(&runs)
	return runs, err
}

// lead counts turns in the row for as long as this process leads.
func lead(tenure *seafoam.Tenure, database *sql.DB) error {
	say("leads", tenure.Term)
	defer say("ends", tenure.Term)
	runs, err := begin(tenure.Term, database)
	if errors.Is(err, sql.ErrNoRows) {
		return nil
	} else if err != nil {
		return err
	}
	pauseBefore, _ := strconv.Atoi(os.Getenv("PAUSE_BEFORE"))
	for writes := 1; ; writes++ {
		runs++
		select {
		case <-tenure.Context().Done():
			return nil
		case <-time.After(50 * time.Millisecond): // this wait stands for the work of one turn
		}
		if writes == pauseBefore {
			// A full disk, a debugger or a busy host can stop the process at any moment, also here. The signal may stop
			// another thread first, while this one goes on to write. So this one waits until the process continues.
			resumed := make(chan os.Signal, 1)
			signal.Notify(resumed, syscall.SIGCONT)
			_ = syscall.Kill(os.Getpid(), syscall.SIGSTOP)
			<-resumed
		}
		// Not under the tenure's context: a statement that was sent cannot be taken back, and the fence decides.
		done, err := database.Exec(
			"UPDATE job SET runs = $1 WHERE name = $2 AND fence = $3",
			runs, os.Getenv("JOB"), int64(tenure.Term))
		if err != nil {
			return err
		}
		if rows, err := done.RowsAffected(); err != nil || rows == 0 {
			say("refused", tenure.Term) // a later leader has written its term
			return err
		}
		say("wrote", tenure.Term)
	}
}

func run(ctx context.Context) error {
	database, err := sql.Open("postgres", "sslmode=disable")
	if err != nil {
		return err
	}
	defer database.Close()
	cluster, err := seafoam.Start(ctx)
	if err != nil {
		return err
	}
	defer cluster.Close()
	for tenure, err := range cluster.Leadership(ctx) {
		if err != nil {
			return err
		}
		if err := lead(tenure, database); err != nil { // until tenure.Context() is done
			return err
		}
	}
	return nil
}

func main() {
	if err := run(context.Background()); err != nil {
		log.Fatal(err)
	}
}
