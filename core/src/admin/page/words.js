// Numbers, times and events in words.

/** Datacenter number of a member without a datacenter. */
export const NO_DATACENTER = 255
/** Stands for the arbiter among the voters of a quorum. */
export const ARBITER = '(arbiter)'

/** A shorter time without a leader is a handover, not an outage. */
export const HANDOVER_MILLIS = 2000

const hours = new Intl.DateTimeFormat('en-GB', { timeStyle: 'medium' })
const day = new Intl.DateTimeFormat('en-GB', { day: 'numeric', month: 'short' })

/** @type {(number: number, noun: string) => string} */
export const count = (number, noun) => `${number} ${noun}${number === 1 ? '' : 's'}`

/**
 * Returns a list in parts: names, and what stands between them.
 * @type {(names: string[], most?: number) => string[]}
 */
export function listParts(names, most = 3) {
  const shown = names.length > most + 1 ? names.slice(0, most) : names
  const rest = names.length - shown.length
  const parts = shown.flatMap((name, index) => {
    const isLast = !rest && index === shown.length - 1
    return index ? [isLast ? ' and ' : ', ', name] : [name]
  })
  return rest ? [...parts, ` and ${count(rest, 'other')}`] : parts
}

/** @type {(names: string[], most?: number) => string} */
export const list = (names, most) => listParts(names, most).join('')

/** Returns a duration in its largest unit. @type {(millis: number) => string} */
export function duration(millis) {
  const minutes = Math.floor(millis / 60_000)
  if (minutes < 1) return `${Math.max(0, Math.round(millis / 1000))} s`
  if (minutes < 60) return `${minutes} min`
  return minutes < 1440 ? `${Math.floor(minutes / 60)} h` : `${Math.floor(minutes / 1440)} d`
}

/** The clock of the cluster. That of a simulated one is another. */
export const time = {
  now: () => Date.now(),
  /** Returns the time of day, with the date if it is not today. @type {(at: number) => string} */
  text(at) {
    const isToday = new Date(at).toDateString() === new Date().toDateString()
    return isToday ? hours.format(at) : `${day.format(at)} ${hours.format(at)}`
  },
}

/** @type {(at: number) => string} */
export const clock = (at) => time.text(at)

/** @type {(millis: number) => string} */
export function roundTrip(millis) {
  if (millis < 0) return millis === -2 ? 'timed out' : '–'
  return `${millis.toFixed(millis < 10 ? 2 : millis < 100 ? 1 : 0)} ms`
}

/** @type {(number: number) => string} */
export const datacenter = (number) => (number === NO_DATACENTER ? 'No datacenter' : `Datacenter ${number}`)

/** @type {(tags: Record<string, string>) => string[]} */
export const tagList = (tags) =>
  Object.entries(tags)
    .map(([name, value]) => (value ? `${name}=${value}` : name))
    .sort()

/** @type {(member: Member) => string} */
export const role = ({ rank, is_lighthouse }) => (rank === 'leader' ? rank : is_lighthouse ? 'voter' : '')

/** Returns the start of a member's process, or 0 if it is not known. @type {(member: Member) => number} */
export const started = ({ about, generation }) => about?.started_millis ?? generation

/** Returns an empty text for a member that does not run. @type {(member: Member) => string} */
export function uptime(member) {
  const runs = member.status === 'alive' || member.status === 'suspected'
  return runs && started(member) ? duration(time.now() - started(member)) : ''
}

export const LINK = {
  inbound: 'does not receive the packets of this node, although its own arrive here',
  outbound: 'receives the packets of this node, but its own do not arrive here',
  both: 'is reachable in both directions again',
}

/** @type {(tone: Tone, names: string[], text: string, plural?: string) => Words} */
export const line = (tone, names, text, plural = text) => ({ tone, names, text, plural })

/** @type {(quorum: Quorum) => Words} */
function quorumWords({ state, seen, needed, missing }) {
  if (seen.includes(ARBITER)) return line('good', [], 'The arbiter has a leader again')
  if (missing.includes(ARBITER)) return line('bad', [], 'This node finds no leader in the arbiter')
  if (state !== 'invalid') return line('good', [], 'There is a quorum again')
  const absent = missing.length ? ` Missing: ${list(missing, 5)}.` : ''
  const voters = count(seen.length + missing.length, 'voter')
  return line(
    'bad',
    [],
    `The quorum is lost: ${seen.length} of ${voters} can be reached, ${needed} needed.${absent}`,
  )
}

/** @type {(node: Member, before?: Member) => Words} */
export function statusWords(node, before) {
  const one = [node.name]
  if (node.status === 'dead') return line('bad', one, 'is dead', 'are dead')
  if (node.status === 'suspected') return line('warn', one, 'does not answer', 'do not answer')
  if (node.status === 'left') return line('quiet', one, 'left')
  if (node.status === 'unknown') return line('quiet', one, 'was added', 'were added')
  if (before && node.generation > before.generation) return line('good', one, 'restarted')
  if (before?.status === 'suspected') return line('good', one, 'answers again', 'answer again')
  return before?.status === 'dead' ? line('good', one, 'is back', 'are back') : line('good', one, 'joined')
}

/** @type {(node: Member, before?: Member) => Words | null} */
function changeWords(node, before = node) {
  const tags = tagList(node.tags).join(', ')
  const changes = [
    before.address !== node.address && `moved to ${node.address}`,
    before.datacenter !== node.datacenter && `belongs to ${datacenter(node.datacenter).toLowerCase()}`,
    tagList(before.tags).join(', ') !== tags && `has the tags ${tags || '(none)'}`,
  ].filter(Boolean)
  return changes.length ? line('quiet', [node.name], changes.join(' and ')) : null
}

/** @type {(event: { bytes: string, text?: string }) => string} */
const payload = ({ bytes, text }) => text ?? `${count(atob(bytes).length, 'byte')}, not text`

/**
 * Returns what an event says, or null if it says nothing new. `before` is what was known of its member.
 * @type {(event: ClusterEvent, before?: Member) => Words | null}
 */
export function describe(event, before) {
  switch (event.kind) {
    case 'status':
      return statusWords(event.node, before)
    case 'node':
      return changeWords(event.node, before)
    case 'validity':
      return quorumWords(event.validity)
    case 'leader': {
      const where = event.scope === null ? '' : ` datacenter ${event.scope}`
      return event.leader
        ? line('good', [event.leader.name], `leads${where} now`)
        : line('warn', [], `Nobody leads${where}`)
    }
    case 'broadcast':
      return { ...line('quiet', [event.origin.name], 'sent a broadcast'), payload: payload(event) }
    case 'message':
      return { ...line('quiet', [event.sender.name], 'sent a message'), payload: payload(event) }
    case 'conflict':
      return line(
        'bad',
        [event.node.name],
        `is the name of two running nodes. The other one is at ${event.other_address}`,
      )
    case 'link':
      return line(event.direction === 'both' ? 'good' : 'warn', [event.node.name], LINK[event.direction])
    case 'merged':
      return line('good', [], `${count(event.members, 'member')} returned together: a partition has healed`)
    case 'datacenter':
      return line(
        event.lost ? 'bad' : 'good',
        [],
        `Datacenter ${event.number} is ${event.lost ? 'lost' : 'back'}`,
      )
    case 'lagged':
      return event.missed ? line('warn', [], `This page missed ${count(event.missed, 'event')}`) : null
    case 'closed':
      return line(
        event.error ? 'bad' : 'quiet',
        [],
        `This node has closed${event.error ? `: ${event.error.message}` : ''}`,
      )
    default:
      return null
  }
}

/** @type {(entry: Entry) => string} */
export const when = ({ at, isLate }) => `${isLate ? 'by ' : ''}${clock(at)}`

/** Returns what follows the names in the sentence of an entry. @type {(entry: Entry) => string} */
export const predicate = ({ names, text, plural }) =>
  names.length ? ` ${names.length > 1 ? plural : text}` : text
