// Types of the page's modules, known in all of them. The fields are those of the admin endpoint.

type Status = 'unknown' | 'alive' | 'suspected' | 'dead' | 'left'
type Hint = 'none' | 'silent' | 'hung' | 'gone'
type Direction = 'inbound' | 'outbound' | 'both'

interface Member {
  name: string
  address: string
  ip: string | null
  port: number
  status: Status
  rank: 'normal' | 'leader' | 'lighthouse'
  is_lighthouse: boolean
  /** 255: none. */
  datacenter: number
  /** Start of the process, in milliseconds since the epoch. */
  generation: number
  incarnation: number
  /** -1: no ping yet, -2: the last one timed out. */
  ping_millis: number
  age_millis: number
  status_source: string
  tags: Record<string, string>
  /** Names of its groups. Events do not have them. */
  groups?: string[] | undefined
  /** Groups from which its program does not read. Events do not have them. */
  stuck_groups?: string[] | undefined
  /** Its process. Events do not have it. */
  about?: About | null | undefined
  /** Names both keys if it encrypts with another key than the node. Only a single member has it. */
  key_mismatch?: string | null
  /** When the page received this state. */
  readAt?: number
}

interface About {
  program: string
  language: string
  /** Version of seafoam. */
  version: string
  host: string
  pid: number
  started_millis: number
}

interface Why {
  /** In a simulated cluster, the time from which the ages count back. */
  at?: number
  since_millis: number
  source: string
  witnesses: string[]
  own_ping_failed: boolean
  own_health: number
  accuser: string
  suspected_millis: number
  heard_millis: number
  witness_hints: Hint[]
  witness_millis: number[]
  own_hint: Hint
  helpers_failed: string[]
  helpers_silent: string[]
  stuck_groups: string[]
}

interface Quorum {
  state: 'fallback' | 'forming' | 'valid' | 'invalid'
  basis: 'listed' | 'learned'
  seen: string[]
  needed: number
  missing: string[]
}

/** An entry of `headlines` in the response to `GET /status`. */
interface Finding {
  check: string
  state: 'problem' | 'warning' | 'ok'
  title: string
  detail: string
}

interface Snapshot {
  /** Name of the node that answers. */
  local: string
  cluster: string
  hasPeers: boolean
  /** Longest broadcast. */
  broadcastBytes: number
  members: Member[]
  /** One-way links, by the member at the other end. */
  links: Record<string, Direction>
  leader: Member | null
  /** Start of its tenure, in milliseconds since the epoch, if it is known. */
  since: number | null
  quorum: Quorum
}

/** An event. `at` is its time in a simulated cluster. */
type ClusterEvent = { at?: number } & (
  | { kind: 'status'; node: Member; status: Status; previous: Status; source: string }
  | { kind: 'broadcast'; origin: Member; index: number; label: string; bytes: string; text?: string }
  | { kind: 'message'; sender: Member; bytes: string; text?: string }
  | { kind: 'leader'; leader: Member | null; term: number | null; scope: number | null }
  | { kind: 'validity'; validity: Quorum }
  | { kind: 'node'; node: Member }
  | { kind: 'conflict'; node: Member; other_address: string }
  | { kind: 'link'; node: Member; direction: Direction }
  | { kind: 'merged'; members: number }
  | { kind: 'datacenter'; number: number; lost: boolean }
  | { kind: 'lagged'; missed: number }
  | { kind: 'closed'; error: { code: string; message: string } | null }
)

interface Receipt {
  label: string
  confirmed: string[]
  missing: string[]
}
interface Key {
  id: string
  seals: boolean
}

interface KeyWork {
  key: string
  holders: { name: string; token: number | null; since_millis: number }[]
  idle: { reason: string; message: string } | null
}

interface GroupWork {
  name: string
  is_exclusive: boolean
  key_count: number
  idle_count: number
  duplicate_count: number
  workers: { name: string; state: string; held_count: number }[]
  keys: KeyWork[]
}

interface LockRecord {
  name: string
  id: string
  holder: string
  acquired_millis: number | null
  remaining_millis: number
  has_lease: boolean
  is_revoked: boolean
  waiters: number
}

interface MapInfo {
  name: string
  entries: number
  bytes: number
  max_bytes: number
  copies: string[]
  problem: string | null
}

interface TaskRecord {
  name: string
  last_run: {
    outcome: string
    started_millis: number
    duration_millis: number | null
    member: string
    host: string
  } | null
  last_success_millis: number | null
  last_failure_millis: number | null
  last_missed_millis: number | null
  missed: number
}

interface WorkReport {
  groups: GroupWork[]
  jobs: (Omit<KeyWork, 'key'> & { name: string })[]
  unanswered: string[]
  failing: { state: 'problem' | 'warning' | 'ok'; title: string; detail: string; fix: string }[]
}

/** Where the page gets its data, and what it can do. `HttpSource` reads a running node. */
interface Source {
  snapshot(): Promise<Snapshot>
  /**
   * Reports the present state and every later event. Calls `opened` when the first byte can arrive.
   * Calls `heard` after each piece of the stream, also if it is only a keep-alive.
   * Resolves when the stream ends, and rejects if it fails.
   */
  follow(opened: () => void, report: (event: ClusterEvent) => void, heard: () => void): Promise<void>
  /** Ends the stream that is followed. */
  stop(): void
  /** Returns one member, with the reason if it is suspected or dead. */
  member(member: Member): Promise<Member & { why: Why | null }>
  findings(): Promise<Finding[]>
  /** Asks the members for their jobs, and for at most `limit` keys of each group. */
  work(limit: number): Promise<WorkReport>
  tasks(): Promise<TaskRecord[]>
  locks(): Promise<LockRecord[]>
  maps(): Promise<MapInfo[]>
  actions: Actions
}

/** An action fails if another node responds than that of the last snapshot. */
interface Actions {
  ping(member: Member): Promise<{ millis: number }>
  send(member: Member, text: string): Promise<unknown>
  forget(member: Member): Promise<unknown>
  /** Waits some seconds for the confirmations of the members. */
  broadcast(text: string): Promise<Receipt>
  resign(): Promise<unknown>
  transfer(name: string): Promise<unknown>
  /** Changes the named tags. null removes one. */
  tag(changes: Record<string, string | null>): Promise<Record<string, string>>
  keys(): Promise<Key[]>
  /** Rejects if the endpoint does not accept this token. */
  check(token: string): Promise<unknown>
}

/** How a line or a headline is shown. */
type Tone = 'good' | 'warn' | 'bad' | 'quiet'

/** What the top of the page says. */
interface Headline {
  tone: Tone
  title: string
  detail: string
  /** Members with this status are the ones concerned. */
  status?: Status | undefined
}

/** Why a member is suspected or dead, for the person on call. */
interface Explanation {
  cause: string
  /** Where to look first. */
  advice: string
  /** What led to the verdict, oldest first. */
  steps: { at: number; text: string }[]
  /** What the node that answers has found itself. */
  own: string
  /** Why that node may be wrong. Empty: nothing speaks for it. */
  doubt: string
}

/** One line of the timeline. */
interface Entry {
  id: number
  at: number
  /** Whether `at` is only the time at which the page noticed it. */
  isLate: boolean
  tone: Tone
  /** `page`: about the page's connection. */
  kind: ClusterEvent['kind'] | 'page'
  /** Members that the line is about. Members with the same change share a line. */
  names: string[]
  /** The rest of the sentence after the names, for one member and for several. */
  text: string
  plural: string
  /** Payload of a broadcast or message. */
  payload?: string
}

interface Leader {
  name: string
  term: number | null
  /** Start of the tenure, in milliseconds since the epoch, if it is known. */
  since: number | null
}

/** Which members are shown. The address of the page keeps it. */
interface Filter {
  /** Words that must all occur in a member's name, address, status, tags or process. */
  search: string
  status: Status | ''
  /** The grouping. Empty: the usual one. */
  by: string
  /** Title of the only group that is shown. */
  group: string
  /** The member whose details are open. */
  member: string
}

type Connectivity =
  | { state: 'connecting' }
  /** `isPolling`: other tabs have the event streams. */
  | { state: 'live'; isPolling?: true }
  /**
   * `reconnecting`: the page tries again at `retryAt`. `no token`: the endpoint wants another token. `refused`: a
   * new attempt does not change the answer.
   */
  | { state: 'reconnecting' | 'no token' | 'refused'; reason: string; retryAt: number }

// Inside of modules.

type Model = import('./model.js').Model
type Dialogs = import('./dialogs.js').Dialogs
type Reading<T> = import('./reading.js').Reading<T>
type Child = Node | string | false | null | undefined
/** Opens the details of a member. */
type Open = (name: string) => void
type Words = Omit<Entry, 'id' | 'at' | 'isLate' | 'kind'>

/** What a connection reports. */
interface Listener {
  /** The node has shown that the state is still current. */
  heard(): void
  connectivity(connectivity: Connectivity): void
  /** Called before a snapshot is requested. The result gets the snapshot. */
  expect(): (snapshot: Snapshot) => void
  event(event: ClusterEvent): void
}

/** The row of a member. */
interface Row {
  name: string
  element: HTMLElement
  cells: Record<'name' | 'status' | 'role' | 'ping' | 'uptime' | 'address' | 'tags', HTMLElement>
  group?: Group
}

/** The rows of a group of members. */
interface Group {
  key: string
  element: HTMLElement
  title: HTMLElement
  rows: Row[]
}

/** The tile of a group of members. */
interface Tile {
  element: HTMLElement
  state: HTMLElement
  drawing: Element
  /** Statuses that it shows. */
  drawn: string
}
