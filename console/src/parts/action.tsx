/** A button that changes the cluster, and shows its outcome or why it is disabled. */
import { Refusal } from '@keelson/shared/web'
import type { ComponentChildren } from 'preact'
import { useState } from 'preact/hooks'
import { askAgain } from '../data/index.ts'
import { toast } from './toast.tsx'

export function Action({
  children,
  isMain = false,
  run,
  why,
}: {
  readonly children: ComponentChildren
  readonly isMain?: boolean
  /** Resolves with the message to show; cannot be triggered again while running. */
  readonly run: () => Promise<ComponentChildren>
  /** Why it cannot be done now. */
  readonly why?: string | undefined
}) {
  const [state, setState] = useState<'busy' | Refusal>()
  const act = async () => {
    if (why !== undefined || state === 'busy') return
    setState('busy')
    try {
      toast(await run())
      setState(undefined)
    } catch (error) {
      setState(error instanceof Refusal ? error : new Refusal(2, String(error)))
    }
    askAgain()
  }
  return (
    <span class="action">
      <button
        type="button"
        class={`button ${isMain ? 'main' : ''}`}
        aria-disabled={why !== undefined || state === 'busy'}
        title={why}
        onClick={act}
      >
        {children}
      </button>
      {why !== undefined && <span class="dim">{why}</span>}
      {state instanceof Refusal && (
        <span class="problem" role="alert">
          {state.message}
          {state.lines.length > 0 && `: ${state.lines.join('; ')}`}
        </span>
      )}
    </span>
  )
}
