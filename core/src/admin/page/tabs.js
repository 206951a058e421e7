// A browser opens at most six connections to one host, and each event stream takes one of them. So
// only the tabs that were used last have a stream. The others poll.

const MOST_STREAMS = 3

/** Calls `allow` when this tab may gain or lose its stream. @param {(mayStream: boolean) => void} allow */
export function shareStreams(allow) {
  const channel = new BroadcastChannel('seafoam-streams')
  const id = Math.random()
  /** When each of the other tabs was used last. @type {Map<number, number>} */
  const others = new Map()
  /** When this tab was used last. 0: it is closed or frozen. */
  let usedAt = 0
  const decide = () => {
    const newer = [...others.values()].filter((at) => at > usedAt)
    allow(usedAt > 0 && newer.length < MOST_STREAMS)
  }
  /** @param {number} at */
  const announce = (at) => {
    usedAt = at
    channel.postMessage({ id, at })
    decide()
  }
  channel.addEventListener('message', ({ data }) => {
    if (data.at) others.set(data.id, data.at)
    else others.delete(data.id)
    decide()
  })
  // The fraction breaks ties.
  const claim = () => announce(Date.now() + id)
  for (const name of ['focus', 'pageshow']) addEventListener(name, claim)
  addEventListener('pagehide', () => announce(0))
  document.addEventListener('resume', claim)
  document.addEventListener('freeze', () => announce(0))
  claim()
}
