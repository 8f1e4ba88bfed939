/** A VM's serial console, in a dialog. */
import { useEffect, useLayoutEffect, useRef, useState } from 'preact/hooks'
import { CopyCommand, Dialog } from '../components/index.ts'
import { openSerialSession, type SerialSession } from './serial-session.ts'
import type { PageTerminal } from './tty.ts'

type State = { readonly is: 'Opening' | 'Open' } | { readonly is: 'Over'; readonly why: string }

export function TerminalDialog({
  name,
  onClose,
}: {
  readonly name: string
  readonly onClose: () => void
}) {
  const place = useRef<HTMLDivElement>(null)
  const again = useRef<HTMLButtonElement>(null)
  const [state, setState] = useState<State>({ is: 'Opening' })
  const [turn, setTurn] = useState(0)
  useEffect(() => {
    let isGone = false
    let seat: SerialSession | undefined
    let terminal: PageTerminal | undefined
    setState({ is: 'Opening' })
    void import('./tty.ts').then(async ({ openTerminal }) => {
      if (isGone || !place.current) return

      terminal = openTerminal(place.current, {
        onKeys: (text) => seat?.type(text),
        onLeave: onClose,
      })
      terminal.focus()
      seat = openSerialSession(name, terminal, () => setState({ is: 'Open' }))

      const why = await seat.over
      if (!isGone) setState({ is: 'Over', why })
    })

    return () => {
      isGone = true
      seat?.leave()
      terminal?.close()
    }
  }, [name, turn])
  useLayoutEffect(() => {
    if (state.is === 'Over') again.current?.focus()
  }, [state])

  return (
    <Dialog kind="terminal" label={`Console of ${name}`} onClose={onClose} stays>
      <header>
        <h2>{name}</h2>
        <span class="dim" role="status">
          {state.is === 'Opening' && 'Opening…'}
          {state.is === 'Open' && (
            <>
              Press Enter for a login prompt and <kbd>Ctrl ]</kbd> to detach.
            </>
          )}
          {state.is === 'Over' && state.why}
        </span>
        {state.is === 'Over' && (
          <button ref={again} type="button" class="button small" onClick={() => setTurn(turn + 1)}>
            Reconnect
          </button>
        )}
        <CopyCommand command={`keelson vm console ${name}`} look="small" />
        <button type="button" class="close" aria-label="Close" onClick={onClose}>
          ×
        </button>
      </header>
      <div ref={place} class={state.is === 'Over' ? 'tty over' : 'tty'} />
    </Dialog>
  )
}
