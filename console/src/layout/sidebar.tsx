/** The navigation sidebar, with a problem count for each page. */
import type { ClusterStatus } from '@keelson/shared/model'
import type { GetIdentityResponse } from '@keelson/shared/web'
import { useEffect } from 'preact/hooks'
import { Glyph } from '../components/index.ts'
import { countWithNoun } from '../format.ts'
import { PAGES } from '../pages/index.ts'
import { routeHref } from '../route.ts'
import type { Tone } from '../status-labels.ts'

/** What stands beside the name of a page. */
type Mark = readonly [number: number, tone: Tone, what: string]

function marksOf({ counts, findings = [] }: ClusterStatus): Readonly<Record<string, Mark>> {
  const urgent = findings.filter(({ causedBy, urgency }) => urgency === 'Now' && !causedBy).length
  const short = (counts['volumes.degraded'] ?? 0) + (counts['volumes.failed'] ?? 0)
  return {
    overview: [urgent, 'bad', 'urgent'],
    racks: [counts['nodes.offline'] ?? 0, 'bad', 'nodes offline'],
    volumes: [short, counts['volumes.failed'] ? 'bad' : 'warn', 'unhealthy volumes'],
  }
}

export function Sidebar({
  current,
  status,
  who,
}: {
  readonly current: string
  readonly status: ClusterStatus | undefined
  readonly who: GetIdentityResponse | undefined
}) {
  const marks = status ? marksOf(status) : {}
  const section = PAGES.find(({ name }) => name === current)?.parent ?? current

  // A tenant has few enough pages to list them all.
  const listed = PAGES.filter(({ parent }) => !parent || parent === section || who?.tenant)

  // On a phone, the navigation is wider than the screen.
  useEffect(() => {
    const link = document.querySelector<HTMLElement>('#side [aria-current]')
    link?.closest('#side')?.scrollTo({ left: link.offsetLeft - link.offsetWidth })
  }, [current, who?.user])

  return (
    <aside id="side" aria-label="Keelson">
      <a href={routeHref('overview')} class="brand" aria-label="Keelson, overview">
        <svg viewBox="0 0 20 20" aria-hidden="true">
          <path d="M1.5 3c0 8 3.5 12.5 8.5 14.5C15 15.5 18.5 11 18.5 3" class="hull" />
          <path d="M7.5 9.5h5V14h-5zM3 6.5h14" class="keel" />
        </svg>
        <span>Keelson</span>
      </a>
      <nav aria-label="Pages">
        {listed
          .filter(({ needs, within }) => !within && who?.methods.includes(needs))
          .map(({ icon, key, name, title }) => {
            const [number = 0, tone = 'ok', what = ''] = marks[name] ?? []
            return (
              <a
                key={name}
                href={routeHref(name)}
                aria-current={name === current ? 'page' : undefined}
                title={key && `Keys: g ${key}`}
              >
                <svg class="icon" viewBox="0 0 16 16" aria-hidden="true">
                  <path d={icon} />
                </svg>
                <span>{title}</span>
                {number > 0 && (
                  <span class={`count state ${tone}`} title={`${number} ${what}`}>
                    <Glyph tone={tone} />
                    {number}
                  </span>
                )}
              </a>
            )
          })}
      </nav>
      {status && (
        <p class="foot">
          Cluster {status.clusterId.slice(0, 8)}
          <br />
          {status.counts.nodes !== undefined && `${countWithNoun(status.counts.nodes, 'node')} · `}
          {status.version}
        </p>
      )}
    </aside>
  )
}
