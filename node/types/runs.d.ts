import type { JobOptions } from './leadership.js'

/** One call of the function of a task or a leader. */
export interface Run {
  /** Fencing token, which is higher than those of all earlier runs. For a leader, it is the term. */
  readonly token: number
  /** 1 for the first attempt, and higher for retries. */
  readonly attempt: number
  /** Aborted when the run is lost, or with the signal of the call. The work must then stop. */
  readonly signal: AbortSignal
  /** Returns whether this run still excludes all others. Each call reads the clock. */
  isHeld(): boolean
  /** Reports progress, which restarts `progressTimeoutMillis`. */
  progress(): void
}

/** Options of `runTask`. */
export interface TaskOptions {
  /** Time after the scheduled time in which the run can still start: 1 s to 30 days. Default: 60 s. */
  graceMillis?: number | undefined
  /** Number of further attempts if a run fails or is lost, up to 100. Default: 0. */
  retries?: number | undefined
  /**
   * What happens while an earlier run is in progress: the occurrence waits within its grace period,
   * is missed, or starts immediately. Default: `wait`.
   */
  overlap?: 'wait' | 'skip' | 'allow' | undefined
  /** 1 s to 1 h. A longer lease outlasts longer outages, and delays the next run after a crash. */
  leaseMillis?: number | undefined
  /** Ends the wait, and aborts the signal of a run in progress. */
  signal?: AbortSignal | undefined
}

/** Options of `lock` and `tryLock`. */
export interface LockOptions {
  /** Minimum time for which the lock is held, even if it is released or its process exits. */
  atLeastMillis?: number | undefined
  /** Time after which the lock expires. Without it, the lock has a lease. */
  atMostMillis?: number | undefined
  /** Length of the lease: 1 s to 1 h. Default: `leaderLeaseMillis`. */
  leaseMillis?: number | undefined
  /** Maximum time to wait. Default: no limit for `lock`, and 5 s for the decision of `tryLock`. */
  timeoutMillis?: number | undefined
  /** Ends the wait. With `lock`, it also aborts the signal of the function. */
  signal?: AbortSignal | undefined
}

/** Options of `runAsLeader`. */
export interface LeaderOptions extends JobOptions {
  /** Maximum time between two calls of `progress`. By default, there is none. */
  progressTimeoutMillis?: number | undefined
  /** Stops the function for good. */
  signal?: AbortSignal | undefined
}

/** A lock that was acquired. */
export interface HeldLock extends Pick<Run, 'token' | 'signal' | 'isHeld'> {
  /**
   * Replaces the hold times of a lock that has `atMostMillis`. They count from now. Resolves with false
   * if the lock has expired or nobody can decide in time. It then counts as lost.
   */
  extend(times: { atMostMillis: number; atLeastMillis?: number | undefined }): Promise<boolean>
}

/** A lock that `tryLock` has acquired. `await using` releases it; garbage collection does not. */
export interface Lock extends HeldLock, AsyncDisposable {
  /**
   * Releases the lock. Resolves when that is recorded, or after 2 s. Rejects with `not_leader` if the
   * lock was lost, so that another holder may have begun. Further calls do nothing.
   */
  release(): Promise<void>
}

/** One run of a task. Times are milliseconds since the epoch, by the clock of its host. */
export interface RunRecord {
  readonly outcome: 'running' | 'done' | 'failed' | 'lost' | 'overlapped'
  /** The scheduled time, or the time of the request for an extra run. */
  readonly scheduledMillis: number
  readonly startedMillis: number
  /** null unless the run is done or has failed. */
  readonly durationMillis: number | null
  /** 1 for the first attempt of an occurrence, and higher for retries. */
  readonly attempt: number
  readonly member: string
  readonly host: string
}

/** The record of a task. The times are scheduled times, in milliseconds since the epoch. */
export interface TaskRecord {
  readonly name: string
  readonly lastRun: RunRecord | null
  readonly lastSuccessMillis: number | null
  /** The last occurrence of which an attempt has failed or was lost. */
  readonly lastFailureMillis: number | null
  readonly lastMissedMillis: number | null
  /** Number of occurrences that could not start in time. */
  readonly missed: number
}
