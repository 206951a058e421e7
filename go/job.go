package seafoam

import (
	"context"
	"iter"
	"unsafe"
)

// Job is a named leadership. At most one node leads each job, independently of other jobs and of the
// lead of the cluster. The terms of a job are below 2^53, and are not comparable with those of other
// jobs. All values with the same name, of one Cluster, refer to the same job and share its tenures.
type Job struct {
	cluster *Cluster
	name    string
}

// Job returns a job: a named leadership, independent of all others.
//
// The name has 1 to 64 characters, which can be letters, digits and "._:/@-". At most one node
// leads each job. This call alone does not make the node a candidate: a node can get a job only
// while its application waits to lead that job.
//
// Note: For any other name, IsLeader is false, and the other calls of the job fail with
// ErrInvalidConfig.
func (c *Cluster) Job(name string) *Job { return &Job{cluster: c, name: name} }

// Name returns the name of the job.
func (j *Job) Name() string { return j.name }

// Leadership returns this node's tenures of the job, one by one.
//
// A tenure is one period in which this node leads the job. The node competes for the job while the
// application waits for a tenure. Another node can take over the job as soon as the tenure ends, so
// the work must have stopped by then. The terms (fencing tokens) of different jobs are not
// comparable. In all other respects, the call works like [Cluster.Leadership].
//
// Example:
//
//	for tenure, err := range cluster.Job("mailer").Leadership(ctx) {
//		if err != nil {
//			return err
//		}
//		sendMails(tenure.Context(), tenure.Term)
//	}
//
// Errors: ErrNotValid, immediately, if the cluster can never elect a leader; ErrInvalidConfig if
// cluster_name is required; ErrBusy if this node has too many jobs, or if 1024 calls are waiting
// for this job.
func (j *Job) Leadership(ctx context.Context) iter.Seq2[*Tenure, error] { return tenures(ctx, j) }

// IsLeader reports whether this node leads the job at this instant.
//
// Each call compares the job's lease with the clock. The result is false if the cluster is not
// running.
func (j *Job) IsLeader() bool {
	name, err := terminated("job", j.name)
	if err != nil || !j.cluster.acquire() {
		return false
	}
	defer j.cluster.release()
	return isTrue(seafoamClusterJobIsLeader.callWithMemory(j.cluster.raw, uintptr(unsafe.Pointer(name))))
}

// Lease returns the term and the remaining time of this node's hold on the job.
//
// The term is the job's fencing token. Its quality is always given as "clock_floor", the weaker of
// the two, but the terms of a job are as reliable as those of the cluster's leaders.
//
// Errors: ErrNotFound if this node does not lead the job; ErrClosed.
func (j *Job) Lease() (*Lease, error) {
	return j.cluster.lease(seafoamClusterJobLease, pass().text("job", j.name), "this node does not lead the job "+j.name)
}

func (j *Job) elected(ctx context.Context, after uint64) (*Tenure, error) {
	tenure := &Tenure{role: j, cluster: j.cluster, job: j.name}
	return awaitWithGrace(ctx, "leadership", 0, func(call uintptr) error {
		return j.cluster.callWithText(seafoamClusterJobLeadershipAsync, "job", j.name, uintptr(after), call)
	}, tenure.finish)
}

func (j *Job) deposed(term uint64, call uintptr) error {
	return j.cluster.callWithText(seafoamClusterJobLeadershipLostAsync, "job", j.name, uintptr(term), call)
}
