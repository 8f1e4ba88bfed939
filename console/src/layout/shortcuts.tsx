/**
 * Global keyboard shortcuts and their help. List shortcuts go to the component that registered for
 * them.
 */
import { useLayoutEffect, useRef } from 'preact/hooks'
import { Dialog } from '../components/index.ts'
import { PAGES } from '../pages/index.ts'

const PAGE_KEYS = PAGES.flatMap(({ key, title }) => (key ? `${key} ${title.toLowerCase()}` : []))
const KEYS: readonly (readonly [key: string, what: string])[] = [
  ['Ctrl K', 'Find anything'],
  ['/', 'Filter this page'],
  ['j k', 'Next, previous'],
  ['Enter', 'Open the selected row'],
  ['x', 'Select a row for a bulk action'],
  ['Esc', 'Close, leave the filter'],
  ['y', 'Copy this page as a command'],
  ['t', 'Tasks and events'],
  ['g …', `Go to: ${PAGE_KEYS.join(', ')}`],
]

export function ShortcutsHelp({ onClose }: { readonly onClose: () => void }) {
  return (
    <Dialog label="Keyboard shortcuts" onClose={onClose}>
      <dl class="keys">
        {KEYS.map(([key, what]) => [
          <dt key={key}>
            <kbd>{key}</kbd>
          </dt>,
          <dd key={what}>{what}</dd>,
        ])}
      </dl>
    </Dialog>
  )
}

/** The layout's handlers for shortcuts. */
export interface ShortcutHandlers {
  readonly find: () => void
  readonly help: () => void
  readonly dock: () => void
}

export function useGlobalShortcuts({ dock, find, help }: ShortcutHandlers): void {
  /** Survives a rerender between two key presses. */
  const isGoing = useRef(false)
  useLayoutEffect(() => {
    const press = (event: KeyboardEvent) => {
      if ((event.ctrlKey || event.metaKey) && event.key === 'k') {
        event.preventDefault()
        return find()
      }

      if (event.ctrlKey || event.metaKey || event.altKey || document.querySelector('dialog')) return

      const target = event.target as HTMLElement
      if (target.closest('input, select, textarea')) {
        return event.key === 'Escape' ? target.blur() : undefined
      }

      const page = isGoing.current ? PAGES.find(({ key }) => key === event.key) : undefined
      isGoing.current = event.key === 'g'

      if (page) {
        location.hash = `#/${page.name}`
        return
      }

      // A button or a link that has the focus takes it itself.
      if (event.key === 'Enter' && target.closest('a, button, summary')) return

      if (event.key === '/') {
        event.preventDefault()
        document.querySelector<HTMLElement>('main input[type=search]')?.focus()
      } else if (event.key === 'y') {
        document.querySelector<HTMLElement>('main [data-command]')?.click()
      } else if (event.key === '?') {
        help()
      } else if (event.key === 't') {
        dock()
      } else {
        dispatchEvent(new CustomEvent('page-key', { detail: event.key }))
      }
    }

    addEventListener('keydown', press)
    return () => removeEventListener('keydown', press)
  })
}
