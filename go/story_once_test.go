package seafoam_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"seafoam.internal/seafoam"
)

// The steps of scenarios about work that runs once: jobs, claims and tokens.

// makeOnce makes a step about a job or a claim, as make does.
func (p *play) makeOnce(ctx context.Context, step step) (wrong, err error) {
	switch step.Do {
	case "lead":
		return p.lead(ctx, step)
	case "leads":
		job := p.clusters[step.Node].Job(step.Job)
		lease, err := job.Lease()
		if err != nil && !errors.Is(err, seafoam.ErrNotFound) {
			return nil, err
		}
		if leads := job.IsLeader(); leads != step.Held || (lease != nil) != step.Held {
			wrong = fmt.Errorf("IsLeader is %v, and the lease is %v", leads, lease)
		}
		return wrong, nil
	case "step_down":
		return nil, p.tenures[step.On].Resign(ctx)
	case "claim", "run_task", "try_lock", "lock", "lose_lock", "lose_try_lock", "find_task":
		return p.claim(ctx, step)
	default:
		return fmt.Errorf("no step is called %q", step.Do), nil
	}
}

func (p *play) lead(ctx context.Context, step step) (wrong, err error) {
	for tenure, err := range p.clusters[step.Node].Job(step.Job).Leadership(ctx) {
		if err != nil {
			return nil, err
		}
		tenure.Keep()
		p.tenures[step.As] = tenure
		return p.checkNumber(step, tenure.Term), nil
	}
	if step.Error == nil {
		return fmt.Errorf("the tenure %w", errVain), nil
	}
	return nil, &seafoam.Error{Code: seafoam.ErrTimeout, Message: "no tenure began"}
}

// scheduled is the time of all occurrences of tasks.
var scheduled = time.Now()

// contend makes the call of a step that only one caller wins.
func contend(ctx context.Context, cluster *seafoam.Cluster, step step) (bool, error) {
	switch step.Do {
	case "run_task":
		nothing := func(context.Context, *seafoam.Run) error { return nil }
		return cluster.RunTask(ctx, step.Key, scheduled, seafoam.TaskOptions{Grace: 24 * time.Hour}, nothing)
	case "try_lock":
		lock, err := cluster.TryLock(ctx, step.Key, seafoam.LockOptions{AtLeast: time.Hour})
		if errors.Is(err, seafoam.ErrLockHeld) {
			return lock != nil, nil
		}
		if err != nil {
			return false, err
		}
		return true, lock.Release()
	case "lose_try_lock":
		lock, err := cluster.TryLock(ctx, step.Key, seafoam.LockOptions{AtMost: time.Hour})
		if err != nil {
			return false, err
		}
		inside := lock.Context(context.Background())
		if _, err := lock.Extend(ctx, 0, 50*time.Millisecond); err != nil {
			return false, err
		}
		<-inside.Done()
		if err = lock.Release(); !errors.Is(err, seafoam.ErrLockLost) || lock.Release() != nil {
			return true, nil
		}
		return false, err
	case "lock":
		var held bool
		options := seafoam.LockOptions{AtLeast: 20 * time.Millisecond, Lease: time.Minute, Timeout: time.Duration(step.WithinMillis) * time.Millisecond}
		err := cluster.Lock(context.Background(), step.Key, options, func(_ context.Context, lock *seafoam.Lock) error {
			held = lock.IsHeld()
			return nil
		})
		return held, err
	case "lose_lock":
		err := cluster.Lock(context.Background(), step.Key, seafoam.LockOptions{AtMost: time.Hour}, func(inside context.Context, lock *seafoam.Lock) error {
			_, err := lock.Extend(ctx, 0, 50*time.Millisecond)
			<-inside.Done()
			return err
		})
		if !errors.Is(err, seafoam.ErrLockLost) {
			return true, nil
		}
		return false, err
	case "find_task":
		tasks, err := cluster.Tasks(ctx)
		return slices.ContainsFunc(tasks, func(task seafoam.TaskRecord) bool {
			run := task.LastRun
			return task.Name == step.Key && task.LastFailure.IsZero() && run != nil && run.Outcome == seafoam.RunDone &&
				run.Attempt == 1 && run.Scheduled.Equal(task.LastSuccess)
		}), err
	default:
		remember := seafoam.RememberFor(time.Duration(step.RememberMillis) * time.Millisecond)
		if step.RememberForever {
			remember = seafoam.RememberForever()
		}
		return cluster.Claim(ctx, step.Key, remember)
	}
}

func (p *play) claim(ctx context.Context, step step) (wrong, err error) {
	var callers sync.WaitGroup
	var winners atomic.Int64
	failures := make([]error, len(step.Names))
	for index, name := range step.Names {
		callers.Go(func() {
			var won bool
			if won, failures[index] = contend(ctx, p.clusters[name], step); won {
				winners.Add(1)
			}
		})
	}
	callers.Wait()
	if err = errors.Join(failures...); err == nil && winners.Load() != int64(step.Winners) {
		wrong = fmt.Errorf("%d claims have won", winners.Load())
	}
	return wrong, err
}

func (p *play) token(group *seafoam.Group, step step) (wrong, err error) {
	token, err := group.Token(step.Key)
	if err != nil {
		return nil, err
	}
	fence, err := group.Fence(step.Key)
	switch {
	case (token != 0) != step.Held || token != fence/2048:
		wrong = fmt.Errorf("Token is %d, and Fence is %d", token, fence)
	case step.Held:
		wrong = p.checkNumber(step, token)
	}
	return wrong, err
}

// checkNumber checks a token or a term, and keeps it for later steps.
func (p *play) checkNumber(step step, number uint64) error {
	if least := p.numbers[step.Above]; number <= least || number >= 1<<53 {
		return fmt.Errorf("%d is not between %d and 2^53", number, least)
	}
	if step.As != "" {
		p.numbers[step.As] = number
	}
	return nil
}
