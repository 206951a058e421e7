// The admin endpoint of a node as a source of data.

const ANSWER_MILLIS = 15_000
/** The endpoint sends a comment every 10 s, so a silent stream is broken. */
const SILENCE_MILLIS = 25_000
/** The kinds without payloads, which need no key. */
const PUBLIC = '&kinds=status,node,validity,leader,conflict,link,merged,datacenter,lagged,closed'

/** The endpoint refused a request. */
export class AnswerError extends Error {
  /** @param {number} status @param {string} message */
  constructor(status, message) {
    super(message)
    this.status = status
  }
}

/** The token for the endpoint, kept until the tab closes. */
const TOKEN = 'seafoam-token'
/** @type {(token: string) => void} */
export const setToken = (token) => sessionStorage.setItem(TOKEN, token)

/**
 * Returns a function that takes the text of an event stream in pieces and reports each event.
 * @type {(report: (event: ClusterEvent) => void) => (piece: string) => void}
 */
export function streamParser(report) {
  let rest = ''
  let data = ''
  return (piece) => {
    const lines = (rest + piece).split('\n')
    rest = lines.pop() ?? ''
    for (const line of lines) {
      if (line.startsWith('data:')) data += line.slice(5)
      else if (!line.trim() && data) {
        report(JSON.parse(data))
        data = ''
      }
    }
  }
}

/** @type {(name: string) => string} */
const path = (name) => `members/${encodeURIComponent(name)}`

/** @type {(base: string) => Source} */
export function httpSource(base) {
  /** @type {(path: string, options?: RequestInit) => Promise<Response>} */
  async function ask(path, options = {}) {
    const token = sessionStorage.getItem(TOKEN)
    // Behind a proxy, the endpoint recognises its own page by this header.
    const headers = { 'X-Requested-With': 'seafoam', ...(token && { Authorization: `Bearer ${token}` }) }
    const answer = await fetch(base + path, { cache: 'no-store', headers, ...options })
    if (answer.ok) return answer
    if (answer.status === 401) {
      const reason = token ? 'The token is wrong.' : 'This node asks for its token.'
      throw new AnswerError(401, options.method ? `${reason} Enter it under Actions.` : reason)
    }
    const body = await answer.json().catch(() => null)
    /** @type {string} */
    const said = body?.error?.message || `the endpoint answered ${answer.status}`
    throw new AnswerError(answer.status, said.charAt(0).toUpperCase() + said.slice(1).replace(/\.?$/, '.'))
  }
  /** @type {(path: string, options?: RequestInit) => Promise<any>} */
  const json = async (path, options) =>
    (await ask(path, { signal: AbortSignal.timeout(ANSWER_MILLIS), ...options })).json()
  /** @type {(path: string, body?: string) => Promise<any>} */
  const post = (path, body = '') => json(path, { method: 'POST', body })

  return {
    async snapshot() {
      // First, because it can take a second.
      const { local, members, links, groups, stuck_groups } = await json('members')
      const [{ leader, since, is_leader: leads }, quorum] = await Promise.all([
        json('leader'),
        json('quorum'),
      ])
      // A member can have the name of a property that each object has.
      const stuck = new Map(Object.entries(stuck_groups))
      const sets = Object.keys(groups).map((name) => ({ name, names: new Set(groups[name]) }))
      for (const member of members) {
        member.groups = sets.filter(({ names }) => names.has(member.name)).map(({ name }) => name)
        member.stuck_groups = stuck.get(member.name) ?? []
      }
      return { local, members, links, leader, since, leads, quorum }
    },
    async follow(opened, report) {
      const silence = new AbortController()
      const stop = () => silence.abort(new Error('The event stream was silent for too long.'))
      this.stop = stop
      let timer = setTimeout(stop, SILENCE_MILLIS)
      const open = (kinds = '') => ask(`events?initial=true${kinds}`, { signal: silence.signal })
      try {
        const answer = await open().catch((it) => (it.status === 401 ? open(PUBLIC) : Promise.reject(it)))
        opened()
        const parse = streamParser(report)
        const reader = answer.body?.pipeThrough(new TextDecoderStream()).getReader()
        for (let part = await reader?.read(); part && !part.done; part = await reader?.read()) {
          clearTimeout(timer)
          timer = setTimeout(stop, SILENCE_MILLIS)
          parse(part.value)
        }
      } finally {
        clearTimeout(timer)
      }
    },
    stop() {},
    member: (name) => json(path(name)),
    findings: async () => (await json('status?cached=true')).headlines,
    config: () => json('config'),
    work: () => json('work?limit=200'),
    tasks: () => json('tasks'),
    locks: () => json('locks'),
    maps: () => json('maps'),
    actions: {
      ping: (name) => post(`${path(name)}/ping`),
      send: (name, text) => post(`${path(name)}/send`, text),
      forget: (name) => post(`${path(name)}/forget`),
      broadcast: (text) => post('broadcast?receipt=5', text),
      resign: () => post('leader/resign'),
      transfer: (name) => post(`leader/transfer?to=${encodeURIComponent(name)}`),
      tag: (changes) => json('tags', { method: 'PATCH', body: JSON.stringify(changes) }),
      keys: () => json('keys'),
    },
  }
}
