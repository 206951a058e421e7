// Connects the parts of the page.

import { Connection, READ_MILLIS_FOR_MEMBER } from './connection.js'
import { Details } from './details.js'
import { Dialogs } from './dialogs.js'
import { button, byId, fill, h, ignoreRepeat, setText, visible } from './dom.js'
import { matcher, readFilter, writeFilter } from './filter.js'
import { groupings, label } from './grouping.js'
import { tally } from './health.js'
import { MemberList } from './members.js'
import { Model } from './model.js'
import { Reading } from './reading.js'
import { httpSource, setToken } from './source.js'
import { writeFacts, writeVerdict } from './summary.js'
import { shareStreams } from './tabs.js'
import { startTheme } from './theme.js'
import { writeTiles } from './tiles.js'
import { writeTimeline } from './timeline.js'
import { writeVersions } from './versions.js'
import { clock, line, time } from './words.js'
import { Work } from './work.js'

const FRAME_MILLIS = 100
/** Interval between two requests for the health and the work. */
const POLL_MILLIS = 2000
const TICK_MILLIS = 1000
const REFRESH_MILLIS = 5000
/** Maximum number of reasons that are read after one snapshot. */
const MOST_REASONS = 200

const source = httpSource('')
const model = new Model()
let filter = readFilter(location.search)
/** @type {Connectivity} */
let connectivity = { state: 'connecting' }
/** Time of the data. */
let seenAt = 0
/** Time of the data when the connection was lost, until it is back. */
let lostAt = 0
let timer = 0
/** Gets the focus when the details close. @type {Element | null} */
let opener = null

const { body } = document
const search = /** @type {HTMLInputElement} */ (byId('search'))
const grouping = /** @type {HTMLSelectElement} */ (byId('by'))
const dialogs = new Dialogs(/** @type {HTMLDialogElement} */ (byId('dialog')), source, model)
const health = new Reading(source.findings, schedule)
const work = new Work(dialogs.dialog, source, model, schedule)
const members = new MemberList(byId('list'), open)
const pause = byId('pause')
const details = new Details(byId('details'), source, dialogs, () => open(''), forget)
/** The buttons that show the members with a status. */
const chips = /** @type {const} */ (['all', 'alive', 'suspected', 'dead', 'left', 'unknown']).map(
  (status) => {
    const element = button('', () => change({ status: status === 'all' ? '' : status }))
    byId('statuses').append(element)
    return /** @type {const} */ ([status, element])
  },
)
const connection = new Connection(source, {
  connectivity(next) {
    if (next.state !== 'live') lostAt ||= seenAt
    else if (lostAt) {
      note(`The page had no connection from ${clock(lostAt)}, and may have missed events`)
      lostAt = 0
    }
    connectivity = next
    if (next.state === 'no token') dialogs.token(next.reason)
    schedule()
  },
  expect() {
    const receive = model.expect()
    return (snapshot) => {
      const { history, local } = model
      const { entries } = history
      receive(snapshot)
      if (model.history !== history) dialogs.dialog.close()
      if (model.local && (!local || model.history !== history)) {
        note(`The page follows ${model.local} from here. It knows only some earlier events`)
        health.renew(0)
        lostAt = 0
      }
      if (connectivity.state !== 'live' || history.entries !== entries || model.undated.size) outdate()
      seenAt = time.now()
      dateDeaths()
      schedule()
    }
  },
  event(event) {
    const { leader } = model
    model.apply(event)
    if (event.kind !== 'broadcast' && event.kind !== 'message') outdate()
    if (model.leader && model.leader !== leader) connection.refresh().then(outdate)
    schedule()
  },
  heard() {
    seenAt = time.now()
  },
})

/** @param {string} text */
function note(text) {
  model.history.add(line('quiet', [], text), 'page', time.now())
}

/** Reads the times of the deaths and suspicions that no event has reported. The next snapshot retries a failure. */
function dateDeaths() {
  for (const member of [...model.undated.values()].slice(0, MOST_REASONS)) {
    source.member(member).then(({ status, why }) => {
      if (why && status === member.status) model.date(member, (why.at ?? time.now()) - why.since_millis)
      schedule()
    }, schedule)
  }
}

function outdate() {
  health.outdate()
  work.outdate()
}

/** Draws soon, also in a hidden tab, whose title shows what is wrong. */
function schedule() {
  if (!timer) timer = setTimeout(draw, FRAME_MILLIS)
}

function draw() {
  timer = 0
  const clusterName = model.cluster || 'seafoam'
  const { tone, title } = writeVerdict(model, health, connectivity, seenAt, showStatus)
  writeFacts(model, work.jobs, open)
  work.draw()
  body.dataset.tone = tone
  body.dataset.state = connectivity.state
  document.title = visible(tone === 'good' ? clusterName : `${title} · ${clusterName}`)
  setText(byId('connectivity'), 'isPolling' in connectivity ? 'polling' : connectivity.state)
  byId('retry').hidden = connectivity.state === 'live' || connectivity.state === 'connecting'
  setText(byId('cluster'), clusterName)
  setText(byId('viewpoint'), model.local && `seen by ${model.local}`)
  if (model.changed.size) drawMembers(model.changed)
  writeTimeline(byId('timeline'), pause, model.history.entries, open)
  if (details.name) details.update(model)
  // Read by screen readers whenever it changes.
  setText(byId('announcer'), `${title}. ${model.leader ? `${model.leader.name} leads.` : ''}`)
}

/** @param {Iterable<string>} names */
function drawMembers(names) {
  const all = [...model.members.values()]
  const { choices, usual } = groupings(all)
  const by = filter.by || usual
  const changed = by === members.by ? names : [...names, ...model.members.keys()]
  members.by = by
  members.update(model, changed, matcher(filter))
  model.changed.clear()
  const options = [...new Set([...choices, by])]
  fill(grouping, options, () => options.map((value) => h('option', { value }, label(value))))
  if (grouping.value !== by) grouping.value = by
  writeTiles(byId('tiles'), all, by, filter.group, (group) => showGroup(members.by, group))
  writeVersions(byId('versions'), all, showGroup)
  const dead = shownDead().length
  setText(byId('forget'), `Forget ${dead} dead`)
  byId('forget').hidden = !dead
  const counts = { all: model.members.size, ...tally(model) }
  for (const [status, element] of chips) {
    setText(element, `${status} ${counts[status]}`)
    element.ariaPressed = String(status === (filter.status || 'all'))
    element.hidden = !counts[status] && element.ariaPressed === 'false' && element !== document.activeElement
  }
  byId('nothing').hidden = !model.members.size || !!members.root.querySelector('.row:not([hidden])')
}

/** Returns the names of the dead members that the filter shows. */
function shownDead() {
  const dead = [...model.members.values()].filter(({ status }) => status === 'dead')
  return dead.filter(matcher(filter)).map(({ name }) => name)
}

/** @param {string[]} names */
function forget(names) {
  dialogs.forget(names, async () => {
    await connection.refresh()
    if (names.includes(filter.member) && !model.members.has(filter.member)) change({ member: '' })
    draw()
  })
}

/** Shows only one group, or all of them if it is shown already. @type {(by: string, group: string) => void} */
const showGroup = (by, group) =>
  change({ by, group: filter.by === by && filter.group === group ? '' : group })

/** @param {Status} status */
const showStatus = (status) => change({ status, group: '', search: '', member: '' })

/** Changes the filter and the address of the page. @param {Partial<Filter>} changes */
function change(changes) {
  const next = { ...filter, ...changes }
  const address = location.pathname + writeFilter(next)
  // The back button closes the details.
  if (next.member && !filter.member) history.pushState(null, '', address)
  else history.replaceState(null, '', address)
  filter = next
  follow()
}

/** Shows what the filter says. */
function follow() {
  if (search.value.trim() !== filter.search.trim()) search.value = filter.search
  if (details.name !== filter.member) details.show(filter.member)
  body.toggleAttribute('data-details', filter.member !== '')
  drawMembers(model.members.keys())
  members.select(filter.member)
  draw()
}

/** Opens the details of a member. An empty name closes them. @param {string} name */
function open(name) {
  const before = filter.member
  if (name && !details.root.contains(document.activeElement)) opener = document.activeElement
  change({ member: name })
  if (name) details.focus()
  else if (opener instanceof HTMLButtonElement && opener.checkVisibility()) opener.focus()
  else members.focus(before)
}

async function refresh() {
  if (!document.hidden) await connection.refresh()
  setTimeout(refresh, Math.max(REFRESH_MILLIS, model.members.size * READ_MILLIS_FOR_MEMBER))
}

/** Takes the token out of the link that `seafoam page` opens. Returns whether it has one. */
function takeToken() {
  const token = new URLSearchParams(location.hash.slice(1)).get('token')
  if (!token) return false
  setToken(token)
  history.replaceState(null, '', location.pathname + location.search)
  return true
}

addEventListener('hashchange', () => takeToken() && location.reload())
addEventListener('click', ignoreRepeat, true)
addEventListener('keydown', ignoreRepeat, true)
byId('menu').addEventListener('click', ({ target }) => {
  const { name } = /** @type {HTMLButtonElement} */ (target)
  byId('menu').hidePopover()
  if (name) dialogs[/** @type {'broadcast' | 'tags' | 'keys' | 'resign' | 'token'} */ (name)]()
})
byId('menu').addEventListener('beforetoggle', () => {
  /** @type {Record<string, unknown>} */
  const allowed = { token: true, resign: model.leads, broadcast: model.local && model.hasPeers }
  for (const each of byId('menu').querySelectorAll('button'))
    each.disabled = !(allowed[each.name] ?? model.local)
})
byId('show-work').addEventListener('click', () => work.open())
byId('show-all').addEventListener('click', () => {
  change({ search: '', status: '', group: '' })
  members.focus('')
})
byId('forget').addEventListener('click', () => forget(shownDead()))
dialogs.dialog.addEventListener('close', () => {
  // The button that opened the dialog may be gone.
  const focused = document.activeElement
  if (focused === body || dialogs.dialog.contains(focused)) members.focus('')
})
grouping.addEventListener('change', () => change({ by: grouping.value, group: '' }))
addEventListener('keydown', (event) => {
  if (document.querySelector('dialog[open], :popover-open, #search:focus')) return
  if (event.key === 'Escape' && filter.member) open('')
  if (event.key !== '/' || event.metaKey || event.ctrlKey !== event.altKey) return
  event.preventDefault()
  if (!byId('members').checkVisibility()) change({ member: '' })
  byId('show-members').click()
  search.focus()
  search.select()
})
search.addEventListener('input', () => change({ search: search.value }))
pause.addEventListener('click', () => {
  pause.toggleAttribute('data-paused')
  draw()
})
addEventListener('popstate', () => {
  filter = readFilter(location.search)
  follow()
})
byId('retry').addEventListener('click', () => connection.retry())
addEventListener('online', () => connection.retry())
takeToken()
startTheme(byId('theme'))
follow()
shareStreams((mayStream) => connection.allow(mayStream))
connection.run()
setInterval(() => {
  if (document.hidden || connectivity.state !== 'live') return
  members.tick(model)
  schedule()
}, TICK_MILLIS)
setInterval(() => {
  if (connectivity.state === 'live') health.poll()
  work.poll()
}, POLL_MILLIS)

setTimeout(refresh, REFRESH_MILLIS)

export { connection, details, health, model, open, schedule }
