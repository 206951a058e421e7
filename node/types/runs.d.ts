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
  /** Ends the wait, and aborts the signal of a run in progress. */
  signal?: AbortSignal | undefined
}

/** Options of `tryLock`. */
export interface LockOptions {
  /** Minimum time for which the lock is held, even if it is released or its process exits. */
  atLeastMillis?: number | undefined
  /** Time after which the lock expires. Without it, the lock has a lease. */
  atMostMillis?: number | undefined
  /** Time for the decision. Default: 5 s. */
  timeoutMillis?: number | undefined
  /** Ends the wait for the decision. */
  signal?: AbortSignal | undefined
}

/** Options of `runAsLeader`. */
export interface LeaderOptions extends JobOptions {
  /** Maximum time between two calls of `progress`. By default, there is none. */
  progressTimeoutMillis?: number | undefined
  /** Stops the function for good. */
  signal?: AbortSignal | undefined
}

/** The result of `tryLock`. `await using` releases it; garbage collection does not. */
export type Lock = AsyncDisposable & {
  /** Releases the lock if it was acquired. Resolves when that is recorded, or after 2 s. */
  release(): Promise<void>
} & (
    | ({ readonly acquired: true; readonly holder: null } & Pick<Run, 'token' | 'signal' | 'isHeld'>)
    | { readonly acquired: false; readonly holder: string }
  )
