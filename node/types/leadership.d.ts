import type { Lease } from './snapshots.js'
import type { TermQualityWord } from './words.js'

/** Options of `isLeader` and `lease`. */
export interface JobOptions {
  /**
   * Name of a job: 1 to 64 letters, digits and `._:/@-`. At most one node leads each job,
   * independently of other jobs and of the lead of the cluster. Default: the lead of the cluster.
   */
  job?: string | undefined
}

/** Options of `leadership`. */
export interface LeadershipOptions extends JobOptions {
  /**
   * Ends the loop when it is aborted: the loop throws the signal's reason. The signals of the
   * tenures are aborted as well.
   */
  signal?: AbortSignal | undefined
  /** Whether the node gives up the lead when the loop continues or ends. Default: true. */
  resign?: boolean | undefined
}

/** One period of leadership of this node, with one term. */
export interface Tenure {
  /** Name of the job, or null for the lead of the cluster. */
  readonly job: string | null
  /**
   * Fencing token. It is higher than the terms of all earlier tenures of any node. Write it to the
   * store before you read from the store, send it with each write, and let the store reject lower
   * terms. The terms of different jobs are not comparable.
   */
  readonly term: number
  /** How reliably the term is higher than all earlier ones. */
  readonly termQuality: TermQualityWord
  /**
   * Aborted when this tenure ends. The reason is a SeafoamError with code `not_leader`, or the
   * reason of the signal that was passed to `leadership`.
   *
   * Code that does not await is not interrupted, so send the term with each write.
   */
  readonly signal: AbortSignal
  /** Returns the lease at this instant, or null if this tenure has ended. */
  lease(): Lease | null
  /** Returns whether this tenure still lasts. Each call reads the clock. */
  isHeld(): boolean
  /**
   * Ends this tenure, but no later one. Does nothing if the tenure has already ended.
   *
   * Another node can then begin at once. For the lead of the cluster, the promise resolves when a
   * majority of the voters has confirmed it.
   */
  resign(): Promise<void>
}
