// Creates and changes elements. Text is always text: nothing here parses HTML.

/** Characters that reorder or break the text behind them. */
const CONTROLS = /[\u2028-\u202e\u2066-\u2069]/g
const RIGHT_TO_LEFT =
  '[\\u0590-\\u08ff\\u200f\\ufb1d-\\ufdff\\ufe70-\\ufefc\\u{10800}-\\u{10fff}\\u{1e800}-\\u{1efff}]'
const PHRASE = new RegExp(`(${RIGHT_TO_LEFT}(?:[ \\u200c\\u200d]*${RIGHT_TO_LEFT})*)`, 'u')

/** Replaces controls of the writing direction with their escapes. @type {(text: string) => string} */
export const visible = (text) => text.replace(CONTROLS, (each) => `\\u${each.charCodeAt(0).toString(16)}`)

/** Isolates right-to-left phrases, which would swap places with their neighbours. @type {(child: Child) => Node | string} */
function isolated(child) {
  if (typeof child !== 'string') return child || ''
  const parts = visible(child).split(PHRASE)
  if (parts.length === 1) return parts.join('')
  const span = document.createElement('span')
  span.append(...parts.map((part, index) => (index % 2 ? h('bdi', {}, new Text(part)) : part)))
  return span
}

/**
 * Creates an element. Functions become event listeners; false and undefined leave an attribute out.
 * @template {keyof HTMLElementTagNameMap} Tag
 * @param {Tag} tag
 * @param {Record<string, string | number | boolean | undefined | ((event: any) => void)>} attributes
 * @param {Child[]} children
 */
export function h(tag, attributes = {}, ...children) {
  const element = document.createElement(tag)
  for (const [name, value] of Object.entries(attributes)) {
    if (typeof value === 'function') element.addEventListener(name, value)
    else if (value !== undefined && value !== false)
      element.setAttribute(name, value === true ? '' : `${value}`)
  }
  element.append(...children.map(isolated))
  return element
}

/** @type {(id: string) => HTMLElement} */
export function byId(id) {
  const element = document.getElementById(id)
  if (!element) throw new Error(`The document has no #${id}`)
  return element
}

/** Sets a text, if it is another one. An unchanged text costs no layout. @type {(element: Element, text: string) => void} */
export function setText(element, text) {
  if (element.textContent !== visible(text)) element.replaceChildren(isolated(text))
}

/**
 * Runs `change`. If that takes the focus from an element in `root`, the focus returns to the element,
 * or else goes to the button with the same text, or to the one in its place.
 * @type {(root: Element, change: () => void) => void}
 */
export function keepFocus(root, change) {
  const before = document.activeElement
  if (!(before instanceof HTMLElement && root.contains(before))) return change()
  const buttons = () => [...root.querySelectorAll('button')]
  const index = buttons().indexOf(/** @type {HTMLButtonElement} */ (before))
  change()
  if (document.activeElement === before) return
  const now = buttons()
  const twin = now.find(({ textContent }) => textContent === before.textContent)
  const next = before.isConnected ? before : (twin ?? now[index] ?? now.at(-1))
  next?.focus({ preventScroll: true })
}

/**
 * Cancels the second click of a double click on a button, and the repeats of a held Enter key. They would
 * repeat an action, or press the button that has taken its place.
 * @param {MouseEvent | KeyboardEvent} event
 */
export function ignoreRepeat(event) {
  const isRepeat = 'key' in event ? event.repeat && event.key === 'Enter' : event.detail > 1
  if (!isRepeat || !(event.target instanceof Element && event.target.closest('button:not([data-repeats])')))
    return
  event.preventDefault()
  event.stopPropagation()
}

/** @type {WeakMap<Element, string>} */
const contents = new WeakMap()

/**
 * Replaces the children of an element, if they follow from another value than last time.
 * @type {(element: Element, value: unknown, make: () => Child[]) => void}
 */
export function fill(element, value, make) {
  const key = JSON.stringify(value)
  if (contents.get(element) === key) return
  contents.set(element, key)
  keepFocus(element, () => element.replaceChildren(...make().map(isolated)))
}

/** @type {(text: string, click: () => void, className?: string) => HTMLButtonElement} */
export const button = (text, click, className) =>
  h('button', { type: 'button', click, class: className }, text)

/** Returns the shape of a status or a tone. Its word always stands next to it. @type {(shape: string) => HTMLElement} */
export const mark = (shape) => h('i', { class: 'mark', 'data-mark': shape, 'aria-hidden': 'true' })
