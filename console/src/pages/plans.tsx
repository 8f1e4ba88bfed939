/** The page for reviewing and approving drain and rebalance plans. */

import { CopyCommand } from '../components/index.ts'
import { type HashRoute, routeHref, setQuery } from '../route.ts'
import { Drain, Rebalance } from './plan/index.ts'

const SPEEDS_MIB = [100, 300, 1000]

export function Plans({ path: [, kind], query }: HashRoute) {
  const node = query.get('node') ?? ''
  const isDrain = kind === 'drain' && node !== ''
  const speedMib = Number(query.get('speed')) || 300
  const command = isDrain
    ? `keelson node drain ${node} --dry-run`
    : 'keelson placement rebalance plan'

  return (
    <div class="page">
      <header class="title">
        <h1>Plans</h1>
        <nav class="switch" aria-label="Plan">
          <a href={routeHref('plans')} aria-current={isDrain ? undefined : 'true'}>
            Rebalance
          </a>
          {isDrain && (
            <a
              href={`${routeHref('plans', 'drain')}?node=${encodeURIComponent(node)}`}
              aria-current="true"
            >
              Drain {node}
            </a>
          )}
        </nav>
        <span class="acts">
          <label class="dim">
            Copy at most{' '}
            <select onChange={(event) => setQuery({ speed: event.currentTarget.value })}>
              {SPEEDS_MIB.map((value) => (
                <option key={value} value={value} selected={value === speedMib}>
                  {value} MiB/s
                </option>
              ))}
            </select>
          </label>
          <CopyCommand command={command} />
        </span>
      </header>
      {isDrain ? (
        <Drain node={node} bytesPerSecond={speedMib * 2 ** 20} />
      ) : (
        <Rebalance bytesPerSecond={speedMib * 2 ** 20} />
      )}
    </div>
  )
}
