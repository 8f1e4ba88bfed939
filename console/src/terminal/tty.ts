/** The terminal itself, which is loaded when somebody opens one. */
import { Terminal } from '@xterm/xterm'

/** A terminal on a page. */
export interface PageTerminal {
  write(output: Uint8Array): void
  focus(): void
  close(): void
}

/** What a serial console takes for granted: there is no way to tell it another size. */
const SIZE = { cols: 80, rows: 24 }

/** Draws a terminal into an element; `onLeave` is told of Ctrl-], which no machine gets. */
export function openTerminal(
  place: HTMLElement,
  { onKeys, onLeave }: { readonly onKeys: (text: string) => void; readonly onLeave: () => void },
): PageTerminal {
  const terminal = new Terminal({
    ...SIZE,
    cursorBlink: true,
    fontFamily: getComputedStyle(place).getPropertyValue('--mono'),
    fontSize: 14,
    screenReaderMode: true,
    scrollback: 5_000,
    theme: { background: '#0b1113', foreground: '#e3ebeb', cursor: '#62c3de' },
  })
  terminal.attachCustomKeyEventHandler((event) => {
    if (!event.ctrlKey || event.key !== ']') return true
    event.preventDefault()
    if (event.type === 'keydown') onLeave()
    return false
  })
  terminal.onData(onKeys)
  const dropStyles = openWithSheets(place, () => terminal.open(place))
  return {
    write: (output) => terminal.write(output),
    focus: () => terminal.focus(),
    close() {
      terminal.dispose()
      dropStyles()
    },
  }
}

/** Where the library writes its styles: hidden text, of which sheets are made. */
const STYLE = 'data'

/**
 * The library writes styles into the page, which ours does not allow: what is written there could
 * be somebody else's. The same text as a sheet that a script makes is allowed. All such elements
 * are made while `open` runs; returns how to take the styles away.
 */
function openWithSheets(place: HTMLElement, open: () => void): () => void {
  let own: readonly CSSStyleSheet[] = []
  const adopt = (sheets: readonly CSSStyleSheet[]) => {
    const others = document.adoptedStyleSheets.filter((sheet) => !own.includes(sheet))
    document.adoptedStyleSheets = [...others, ...sheets]
    own = sheets
  }
  const observer = new MutationObserver(() =>
    adopt(Array.from(place.querySelectorAll(STYLE), read)),
  )
  observer.observe(place, { childList: true, subtree: true })
  const create = document.createElement.bind(document)
  document.createElement = (name: string) => {
    const element = create(name === 'style' ? STYLE : name)
    element.hidden = name === 'style'
    return element
  }
  try {
    open()
  } finally {
    Reflect.deleteProperty(document, 'createElement')
  }
  return () => {
    observer.disconnect()
    adopt([])
  }
}

function read({ textContent }: Element): CSSStyleSheet {
  const sheet = new CSSStyleSheet()
  sheet.replaceSync(textContent)
  return sheet
}
