/** A button that changes the cluster, and shows its outcome or why it is disabled. */
import { ApiCallError } from '@keelson/shared/web'
import type { ComponentChildren } from 'preact'
import { useState } from 'preact/hooks'
import { refetchQueries } from '../data/index.ts'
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
  const [state, setState] = useState<'busy' | ApiCallError>()

  const act = async () => {
    if (why !== undefined || state === 'busy') return

    setState('busy')

    try {
      toast(await run())
      setState(undefined)
    } catch (error) {
      setState(error instanceof ApiCallError ? error : new ApiCallError(2, String(error)))
    }

    refetchQueries()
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
      {state instanceof ApiCallError && (
        <span class="problem" role="alert">
          {state.message}
          {state.lines.length > 0 && `: ${state.lines.join('; ')}`}
        </span>
      )}
    </span>
  )
}
