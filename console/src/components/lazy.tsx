/** Loads a component's code when it is first shown. */
import type { ComponentType } from 'preact'
import { useLayoutEffect, useState } from 'preact/hooks'
import { useRedraw } from '../redraw.ts'

export function lazy<Props extends object>(
  load: () => Promise<ComponentType<Props>>,
): ComponentType<Props> {
  let Loaded: ComponentType<Props> | undefined

  return function Lazy(props: Props) {
    const redraw = useRedraw()
    const [hasFailed, setFailed] = useState(false)
    useLayoutEffect(() => {
      if (Loaded) return

      load().then(
        (component) => {
          Loaded = component
          redraw()
        },
        () => setFailed(true),
      )
    }, [redraw])

    if (Loaded) return <Loaded {...props} />
    if (!hasFailed) return <p class="wait title">…</p>
    return (
      <div class="refusal" role="alert">
        <p>This page could not be loaded. The coordinator is unreachable or has been upgraded.</p>
        <button type="button" class="button small" onClick={() => location.reload()}>
          Reload
        </button>
      </div>
    )
  }
}
