// The admin endpoint of a node as a source of data.

const ANSWER_MILLIS = 15_000
/** The endpoint sends a comment each second, so a silent stream is broken. */
const SILENCE_MILLIS = 4000
/** The page of a simulated cluster has another text. */
export const texts = {
  down: 'The node does not answer. Check that it runs, or open the page of another member.',
}

/** The endpoint refused a request. */
export class AnswerError extends Error {
  /** @param {number} status @param {string} message */
  constructor(status, message) {
    super(message)
    this.status = status
  }
}

const down = () => Promise.reject(new Error(texts.down))

/** Other first words can be names. @param {string} text */
const sentence = (text) =>
  text.replace(/^t(?=h(e|ere|is) )|^n(?=o )/, (first) => first.toUpperCase()).replace(/\.?$/, '.')

/** The token for the endpoint, kept until the tab closes. */
const TOKEN = 'seafoam-token'
/** @type {(token: string) => void} */
export const setToken = (token) => sessionStorage.setItem(TOKEN, token)

/** Returns why a token is needed, and where to get it. @type {(answer: Response, token: string | null) => string} */
function tokenAdvice({ headers }, token) {
  // Only the tokens that are derived from a key have a realm, and expire.
  const hasKey = headers.get('WWW-Authenticate')?.includes('realm')
  const wrong = hasKey
    ? 'is wrong, or has expired with a restart of the node or a change of keys'
    : 'is wrong'
  const remedy = hasKey
    ? 'Run "seafoam page", or enter what "seafoam keys token" prints.'
    : "Enter the content of the node's admin_token_file."
  return `${token ? `The token ${wrong}.` : 'This node asks for its token.'} ${remedy}`
}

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

/** A browser resolves the names `.` and `..` in a path, however they are encoded. @type {(member: Member) => string} */
const path = ({ name, address }) => `members/${encodeURIComponent(/^\.\.?$/.test(name) ? address : name)}`

/** @type {(url: string, options: RequestInit, token?: string | null) => Promise<Response>} */
async function ask(url, options, token = sessionStorage.getItem(TOKEN)) {
  // A character that a header cannot have makes the token wrong.
  const bearer = token && { Authorization: `Bearer ${token.replace(/[^ -~]/g, '?')}` }
  // Behind a proxy, the endpoint recognises its own page by this header.
  const headers = { 'X-Requested-With': 'seafoam', ...bearer }
  const answer = await fetch(url, { cache: 'no-store', headers, ...options }).catch(() => null)
  if (answer?.ok) return answer
  if (answer?.status === 401) throw new AnswerError(401, tokenAdvice(answer, token))
  const body = await answer?.json().catch(() => null)
  // A proxy reports a node that is down with a page of its own.
  if (!answer || (answer.status > 500 && !body))
    throw new Error(texts.down + (options.method ? ' It is unknown whether the action took effect.' : ''))
  throw new AnswerError(
    answer.status,
    sentence(body?.error?.message || `the endpoint answered ${answer.status}`),
  )
}

/** @type {(config: Record<string, string>) => string} */
const identity = (config) => `${config.name} of the cluster ${config.cluster_name}`

/** @type {(json: (path: string) => Promise<any>) => Promise<[Snapshot, string]>} */
async function readSnapshot(json) {
  // First, because it can take a second.
  const { local, members, links, groups, stuck_groups } = await json('members')
  const [{ leader, since }, quorum, config] = await Promise.all(
    ['leader', 'quorum', 'config'].map((path) => json(path)),
  )
  // A member can have the name of a property that each object has.
  const stuck = new Map(Object.entries(stuck_groups))
  const sets = Object.keys(groups).map((name) => ({ name, names: new Set(groups[name]) }))
  for (const member of members) {
    member.groups = sets.filter(({ names }) => names.has(member.name)).map(({ name }) => name)
    member.stuck_groups = stuck.get(member.name) ?? []
  }
  const settings = {
    cluster: config.cluster_name,
    hasPeers: config.peers_enabled !== 'false',
    broadcastBytes: Number(config.max_broadcast_bytes),
  }
  return [{ local, members, links, leader, since, quorum, ...settings }, identity(config)]
}

/** @type {(base: string) => Source} */
export function httpSource(base) {
  /** @type {(path: string, options?: RequestInit) => Promise<any>} */
  const json = async (path, options) =>
    (await ask(base + path, { signal: AbortSignal.timeout(ANSWER_MILLIS), ...options })).json().catch(down)
  /** The node of the last snapshot. Another one can take over its address at any time. */
  let shown = ''
  /** @type {(path: string, body?: string, method?: string) => Promise<any>} */
  async function post(path, body = '', method = 'POST') {
    const config = await json('config').catch((error) => {
      throw error.status === 401 ? new AnswerError(401, `${error.message} Use Actions, Enter token.`) : error
    })
    if (identity(config) !== shown)
      throw new Error(`This address now belongs to ${identity(config)}. Nothing has changed.`)
    return json(path, { method, body })
  }

  return {
    async snapshot() {
      const [snapshot, node] = await readSnapshot(json)
      shown = node
      return snapshot
    },
    async follow(opened, report, heard) {
      const silence = new AbortController()
      const stop = () => silence.abort()
      this.stop = stop
      let timer = setTimeout(stop, SILENCE_MILLIS)
      try {
        const answer = await ask(`${base}events?initial=true`, { signal: silence.signal })
        opened()
        const parse = streamParser(report)
        const reader = answer.body?.pipeThrough(new TextDecoderStream()).getReader()
        const read = () => reader?.read().catch(down)
        for (let part = await read(); part && !part.done; part = await read()) {
          clearTimeout(timer)
          timer = setTimeout(stop, SILENCE_MILLIS)
          parse(part.value)
          heard()
        }
      } finally {
        clearTimeout(timer)
      }
    },
    stop() {},
    member: (member) => json(path(member)),
    findings: async () => (await json('status?cached=true')).headlines,
    work: (limit) => json(`work?limit=${limit}&timeout=2`),
    tasks: () => json('tasks'),
    locks: () => json('locks'),
    maps: () => json('maps'),
    actions: {
      ping: (member) => post(`${path(member)}/ping`),
      send: (member, text) => post(`${path(member)}/send`, text),
      forget: (member) => post(`${path(member)}/forget`),
      broadcast: (text) => post('broadcast?receipt=5', text),
      resign: () => post('leader/resign'),
      transfer: (name) => post(`leader/transfer?to=${encodeURIComponent(name)}`),
      tag: (changes) => post('tags', JSON.stringify(changes), 'PATCH'),
      keys: () => json('keys'),
      check: (token) => ask(`${base}config`, { signal: AbortSignal.timeout(ANSWER_MILLIS) }, token),
    },
  }
}
