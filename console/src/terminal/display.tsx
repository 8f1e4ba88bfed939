/** A VM's graphical console, in a dialog. */
import { useEffect, useLayoutEffect, useRef, useState } from 'preact/hooks'
import { CopyCommand, Dialog } from '../components/index.ts'
import { describeFailure } from './relay.ts'
import type { VncViewer } from './vnc.ts'

interface Props {
  readonly name: string
  readonly onClose: () => void
}

export function DisplayDialog({ name, onClose }: Props) {
  const screen = useRef<HTMLDivElement>(null)
  const firstButton = useRef<HTMLButtonElement>(null)
  const [viewer, setViewer] = useState<VncViewer>()
  const [endReason, setEndReason] = useState('')
  const [attempt, setAttempt] = useState(0)

  useEffect(() => {
    const target = screen.current
    if (!target) return

    const abort = new AbortController()
    const { signal } = abort

    const releaseKeyboard = (event: KeyboardEvent) => {
      if (!event.ctrlKey || event.key !== ']') return

      event.stopPropagation()

      // noVNC releases the held Ctrl key in the guest only when the window loses focus.
      window.dispatchEvent(new Event('blur'))
      firstButton.current?.focus()
    }

    target.addEventListener('keydown', releaseKeyboard, { capture: true, signal })
    setEndReason('')
    void import('./vnc.ts')
      .then((vnc) =>
        vnc.showDisplay({ virtualMachine: name, target, signal, onConnect: setViewer }),
      )
      .catch(describeFailure)
      .then((reason) => {
        if (signal.aborted) return
        if (document.fullscreenElement) void document.exitFullscreen()

        setViewer(undefined)
        setEndReason(reason)
      })

    return () => abort.abort()
  }, [name, attempt])
  useLayoutEffect(() => (viewer ?? firstButton.current)?.focus(), [viewer, endReason])

  const sendCtrlAltDel = () => {
    viewer?.sendCtrlAltDel()
    viewer?.focus()
  }

  const enterFullScreen = async () => {
    await screen.current?.requestFullscreen()
    viewer?.focus()
  }

  return (
    <Dialog kind="terminal" label={`Display of ${name}`} onClose={onClose} stays>
      <header>
        <h2>{name}</h2>
        <span class="dim" role="status">
          {viewer ? (
            <>
              Press <kbd>Ctrl ]</kbd> to release the keyboard.
            </>
          ) : (
            endReason || 'Connecting…'
          )}
        </span>
        {viewer && (
          <>
            <button ref={firstButton} type="button" class="button small" onClick={enterFullScreen}>
              Full screen
            </button>
            <button type="button" class="button small" onClick={sendCtrlAltDel}>
              Ctrl-Alt-Del
            </button>
          </>
        )}
        {endReason && (
          <button
            ref={firstButton}
            type="button"
            class="button small"
            onClick={() => setAttempt(attempt + 1)}
          >
            Reconnect
          </button>
        )}
        <CopyCommand command={`keelson vm vnc ${name}`} look="small" />
        <button type="button" class="close" aria-label="Close" onClick={onClose}>
          ×
        </button>
      </header>
      <div ref={screen} class="vnc" />
    </Dialog>
  )
}
