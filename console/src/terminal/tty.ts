/** The xterm.js terminal, loaded when a serial console is opened. */
import { Terminal } from '@xterm/xterm'

/** A terminal on a page. */
export interface PageTerminal {
  write(output: Uint8Array): void
  focus(): void
  close(): void
}

/** The size that a serial console assumes; it cannot be notified of another. */
const SIZE = { cols: 80, rows: 24 }

/** Renders a terminal in an element; Ctrl-] calls `onLeave` and is never sent to the VM. */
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
 * The library adds inline styles, which the page's CSP forbids because they could be injected. The
 * same CSS is allowed as a constructed stylesheet. All such elements are created during `open`;
 * returns a function that removes the styles.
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
