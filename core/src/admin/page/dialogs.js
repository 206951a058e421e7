// Everything that changes the cluster. Each action says what it will do before it is confirmed.

import { button, h, setText } from './dom.js'
import { tally } from './health.js'
import { AnswerError, setToken } from './source.js'
import { count, list, tagList } from './words.js'

const MOST_TAG_BYTES = 512
const MOST_MESSAGE_BYTES = 65_536

/** @type {(text: string) => number} */
const bytes = (text) => new TextEncoder().encode(text).length

export class Dialogs {
  /** @param {HTMLDialogElement} dialog @param {Source} source @param {Model} model */
  constructor(dialog, source, model) {
    this.dialog = dialog
    this.source = source
    this.model = model
  }

  /**
   * Opens a dialog. `act` returns the text of the result; without one, the dialog closes. Without a
   * text for its button, there is nothing to confirm.
   * @type {(title: string, explanation: string, confirm: string, act: () => Promise<unknown>, ...fields: Node[]) => void}
   */
  #ask(title, explanation, confirm, act, ...fields) {
    const result = h('p', { role: 'status' })
    const submit = h('button', { class: 'primary', hidden: !confirm }, confirm)
    const close = button(confirm ? 'Cancel' : 'Close', () => this.dialog.close())
    /** The button is disabled during the action, and after its success until the input changes. It keeps the focus. @param {Event} event */
    const submitted = async (event) => {
      event.preventDefault()
      if (submit.ariaDisabled) return
      submit.ariaDisabled = 'true'
      delete result.dataset.tone
      setText(result, 'Working')
      const answer = await act().catch((error) => error)
      // Another dialog may have replaced this one.
      if (!result.isConnected) return
      if (typeof answer !== 'string' && !(answer instanceof Error)) return this.dialog.close()
      const isFailure = answer instanceof Error
      result.dataset.tone = isFailure ? 'bad' : 'good'
      setText(result, isFailure ? answer.message : answer)
      setText(close, 'Close')
      if (isFailure) submit.ariaDisabled = null
    }
    const edited = () => {
      if (result.dataset.tone) submit.ariaDisabled = null
    }
    const heading = h('h2', { id: 'dialog-title' }, title)
    const footer = h('footer', {}, close, submit)
    this.dialog.replaceChildren(
      h(
        'form',
        { submit: submitted, input: edited },
        heading,
        h('p', {}, explanation),
        ...fields,
        result,
        footer,
      ),
    )
    if (!this.dialog.open) this.dialog.showModal()
  }

  /**
   * Asks for a text to send.
   * @type {(title: string, receivers: string, most: number, send: (text: string) => Promise<string>) => void}
   */
  #write(title, receivers, most, send) {
    const size = h('small')
    const field = h('textarea', { rows: 4, required: true, 'aria-label': 'Text' })
    const measure = () => {
      const text = `${bytes(field.value)} of ${count(most, 'byte')}`
      field.setCustomValidity(bytes(field.value) > most ? `Too long: ${text}` : '')
      setText(size, text)
    }
    field.addEventListener('input', measure)
    measure()
    const effect = `${receivers} will receive this text.`
    this.#ask(title, effect, `Send to ${receivers}`, () => send(field.value), field, size)
  }

  broadcast() {
    const { alive, suspected } = tally(this.model)
    const others = count(Math.max(0, alive + suspected - 1), 'member')
    this.#write('Broadcast', others, this.model.broadcastBytes, async (text) => {
      const { confirmed, missing } = await this.source.actions.broadcast(text)
      const absent = missing.length ? ` Not confirmed by ${list(missing, 5)}.` : ''
      return `Confirmed by ${count(confirmed.length, 'member')}.${absent}`
    })
  }

  /** @param {Member} member */
  send(member) {
    this.#write('Message', member.name, MOST_MESSAGE_BYTES, async (text) => {
      await this.source.actions.send(member, text)
      return `${member.name} has received it.`
    })
  }

  resign() {
    const effect = `${this.model.local} stops leading. Another member takes over, usually within a second.`
    this.#ask('Resign the lead', effect, 'Resign', this.source.actions.resign)
  }

  /** @param {string} name */
  transfer(name) {
    const effect = `${this.model.local} stops leading, and ${name} takes over.`
    this.#ask('Hand over the lead', effect, `Let ${name} lead`, () => this.source.actions.transfer(name))
  }

  /** @param {string[]} names of dead members, or of members that left @param {() => unknown} done */
  forget(names, done) {
    const effect = `All members will remove ${list(names, 5)} from their tables. A member that starts again joins as usual.`
    this.#ask('Forget', effect, `Forget ${count(names.length, 'member')}`, async () => {
      const failures = []
      for (const name of names) {
        const member = this.model.members.get(name)
        const answer = member && (await this.source.actions.forget(member).catch((error) => error))
        // 404: it is forgotten already.
        if (answer instanceof Error && !(answer instanceof AnswerError && answer.status === 404))
          failures.push(answer)
      }
      await done()
      if (failures[0]) throw new Error(`${failures.length} of ${names.length} failed. ${failures[0].message}`)
    })
  }

  tags() {
    const { tags = {} } = this.model.members.get(this.model.local) ?? {}
    // A line cannot show a line break, so such tags stay as they are.
    const old = Object.fromEntries(Object.entries(tags).filter((tag) => !tag.join().includes('\n')))
    const field = h('textarea', { rows: 6, 'aria-label': 'Tags', spellcheck: 'false' })
    field.value = tagList(old).join('\n')
    const explanation = `All members see the tags of ${this.model.local}. Write one in each line, as name=value.`
    const save = async () => this.source.actions.tag(tagChanges(old, field.value))
    this.#ask('Edit tags', explanation, 'Save', save, field)
  }

  async keys() {
    /** @type {Key[] | Error} */
    const keys = await this.source.actions.keys().catch((error) => error)
    const rows = keys instanceof Error ? [] : keys
    const explanation = rows.length
      ? 'The keys of this node:'
      : 'This node has no key, so only a certificate could encrypt its traffic.'
    const list = rows.map(({ id, seals }) =>
      h('li', {}, h('code', {}, id), seals ? ' encrypts and decrypts' : ' decrypts'),
    )
    const text = keys instanceof Error ? keys.message : explanation
    this.#ask('Keys', text, '', async () => {}, h('ul', {}, ...list))
  }

  token(reason = 'Enter the token of this node. "seafoam page" opens the page with it.') {
    const field = h('input', { type: 'password', required: true, autocomplete: 'off', 'aria-label': 'Token' })
    const explanation = `${reason} This tab keeps it until you close it.`
    const use = async () => {
      const token = field.value.trim()
      await this.source.actions.check(token)
      setToken(token)
      location.reload()
    }
    this.#ask('Token', explanation, 'Continue', use, field)
  }
}

/**
 * Reads tags from lines of the form name=value, and returns what to change. Tags that the program has
 * set meanwhile stay.
 * @type {(old: Record<string, string>, text: string) => Record<string, string | null>}
 */
export function tagChanges(old, text) {
  /** @type {Map<string, string>} */
  const wanted = new Map()
  for (const line of text.split('\n').filter((line) => line.trim())) {
    const [name, value] = [line.replace(/=.*/, '').trim(), line.replace(/^[^=]*=?/, '')]
    if (!name || line.includes(','))
      throw new Error(`"${line}" is no tag. Write name=value, without a comma.`)
    if (wanted.has(name)) throw new Error(`"${name}" is the name of two tags. Keep one of them.`)
    wanted.set(name, old[name] === value ? value : value.trim())
  }
  if (bytes(tagList(Object.fromEntries(wanted)).join()) > MOST_TAG_BYTES)
    throw new Error(`All tags together can have ${MOST_TAG_BYTES} bytes.`)
  const removed = Object.keys(old).map((name) => [name, null])
  const all = Object.entries(Object.fromEntries([...removed, ...wanted]))
  return Object.fromEntries(all.filter(([name, value]) => old[name] !== value))
}
