// Types of the page's modules for a simulated cluster. The fields are those of `GET /play`.

interface Setup {
  nodes: number
  voters: number
  seed: number
  /** Percent. */
  loss: number
  /** Milliseconds. */
  latency: number
}

/** The true state of a node, which no other node knows. */
interface Figure {
  name: string
  state: 'running' | 'paused' | 'ended'
  /** Whether it said that it leaves, before it ended. */
  has_left: boolean
  unplugged: boolean
  /** Whether it is on the smaller side of a split. */
  island: boolean
  /** Whether its process has the last broadcast. */
  has_broadcast: boolean
  /** How many others consider it alive, suspected and gone. */
  seen: [number, number, number]
}

/** What a person does to the cluster. */
type Action =
  | { do: 'kill' | 'start' | 'pause' | 'resume' | 'unplug' | 'plug' | 'leave' | 'broadcast'; node: string }
  | { do: 'split'; nodes: string[] }
  | { do: 'heal' }
  | { do: 'loss'; percent: number }
  | { do: 'latency'; millis: number }

type Wish =
  | Action
  | { do: 'new'; setup: Setup }
  | { do: 'replay' }
  | { do: 'speed'; factor: number }
  | { do: 'skip'; millis: number }

/** The progress of a broadcast. */
interface Spread {
  text: string
  /** Positions of the nodes that have received it. */
  reached: number[]
  /** Time until the last of them received it, in milliseconds. */
  last: number
}

/** What happened, and how long the cluster took to notice, in milliseconds. */
type Deed = {
  at: number
  suspected: number | null
  dead: number | null
  known: number | null
  spread: Spread | null
} & (Action | { do: 'begin' } | { do: 'elected'; node: string; without: number | null })

/** The true state of the cluster. */
interface Frame {
  /** Number of the run. */
  run: number
  speed: number
  /** The last speed above 0. */
  last_speed: number
  /** Time since the start of the run, in milliseconds. */
  now: number
  /** The clock of the simulated hosts, in milliseconds since the epoch. */
  wall: number
  nodes: Figure[]
  /** Position of the leader. */
  leader: number | null
  /** During a replay, the time that the repeated run had reached. */
  replay_end: number | null
  /** Newest first. */
  deeds: Deed[]
  /** Time, sender and receiver of the last packets. */
  packets: [number, number, number][]
  /** With the present loss and latency. */
  setup: Setup
}

/** Asks the simulation for something. The page shows it if that fails. */
type Play = (wish: Wish) => Promise<void>
