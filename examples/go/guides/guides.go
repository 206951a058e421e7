// Package guides has the passages that the guides show. Arguments stand for the functions of an
// application.
package guides

import (
	"context"
	"fmt"
	"time"

	"seafoam.internal/seafoam"
)

// Greet exchanges messages in a group.
func Greet(ctx context.Context, cluster *seafoam.Cluster) error {
	// snippet group
	group, err := cluster.Group("greeters")
	if err != nil {
		return err
	}
	defer group.Leave()
	if err := group.Settled(ctx); err != nil {
		return err
	}
	if err := group.Post([]byte("hello")); err != nil {
		return err
	}
	return group.Serve(ctx, seafoam.Handlers{
		Message: func(sender *seafoam.Node, payload []byte) error {
			fmt.Println(sender.Name, string(payload))
			return nil
		},
	})
	// end
}

// Chat exchanges messages by subject.
func Chat(ctx context.Context, group *seafoam.Group) error {
	// snippet subject
	if err := group.Subscribe(ctx, "room.*"); err != nil {
		return err
	}
	if err := group.PostSubject("room.lobby", []byte("hello")); err != nil {
		return err
	}
	return group.Serve(ctx, seafoam.Handlers{
		SubjectMessage: func(_ *seafoam.Node, subject string, payload []byte) error {
			fmt.Println(subject, string(payload))
			return nil
		},
	})
	// end
}

// Share divides keys among the members.
func Share(ctx context.Context, group *seafoam.Group) error {
	// snippet share
	if err := group.Share([]string{"news", "sports", "weather"}, 1); err != nil {
		return err
	}
	return group.Serve(ctx, seafoam.Handlers{
		Work: func(added, removed []string) error {
			fmt.Println("stop", removed, "start", added)
			return nil
		},
	})
	// end
}

// Lead leads a job.
func Lead(ctx context.Context, cluster *seafoam.Cluster, sendMails func(context.Context, uint64)) error {
	// snippet job
	for tenure, err := range cluster.Job("mailer").Leadership(ctx) {
		if err != nil {
			return err
		}
		sendMails(tenure.Context(), tenure.Term) // cancelled when the lead is lost
	} // each iteration resigns, unless you call tenure.Keep()
	// end
	return nil
}

// Claim does something once.
func Claim(ctx context.Context, cluster *seafoam.Cluster, sendInvoices func() error) error {
	// snippet claim
	won, err := cluster.Claim(ctx, "send invoices 2026-12", seafoam.RememberForever())
	if err != nil || !won {
		return err
	}
	return sendInvoices()
	// end
}

// Report runs a scheduled task.
func Report(ctx context.Context, cluster *seafoam.Cluster, scheduled time.Time,
	sendReport func(context.Context, *seafoam.Run) error) (bool, error) {
	// snippet task
	ran, err := cluster.RunTask(ctx, "report", scheduled, seafoam.TaskOptions{Retries: 2}, sendReport)
	// end
	return ran, err
}

// Upgrade works under a lock.
func Upgrade(ctx context.Context, cluster *seafoam.Cluster, migrate func(context.Context, uint64) error) error {
	// snippet lock
	options := seafoam.LockOptions{Lease: 90 * time.Second}
	return cluster.Lock(ctx, "migrate", options, func(ctx context.Context, lock *seafoam.Lock) error {
		return migrate(ctx, lock.Token)
	})
	// end
}
