/** The switch that also lists what Keelson creates for its own use, such as cached images. */
import type { JSX } from 'preact'
import { currentRoute, setQuery } from '../../route.ts'

export function InternalToggle(): JSX.Element {
  const isOn = currentRoute().query.has('internal')

  return (
    <label class="chip">
      <input
        type="checkbox"
        checked={isOn}
        onChange={() => setQuery({ internal: isOn ? '' : 'yes' })}
      />
      Show internal
    </label>
  )
}
