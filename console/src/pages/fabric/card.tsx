/** A card for one group of switches and the bonds connected to them. */

import { Glyph, Table } from '../../components/index.ts'
import { countWithNoun } from '../../format.ts'
import { routeHref } from '../../route.ts'
import { type Attachment, type FabricLink, formatLinkSpeed, type SwitchGroup } from './fabric.ts'

/** A row for each bond, a column for each switch. */
export function GroupCard({ of: { attachments, switches } }: { readonly of: SwitchGroup }) {
  return (
    <section class="wired" aria-label={switches.join(' and ')}>
      <Table
        caption={`${countWithNoun(attachments.length, 'bond or link', 'bonds and links')} at ${switches.join(' and ')}`}
        columns={[
          ['Node', (one) => <Name of={one} />, 'name'],
          ...switches.map(
            (name, index) =>
              [
                name,
                (one: Attachment) => <Cell of={one} legs={legsAt(one, switches, index)} />,
                'port',
              ] as const,
          ),
        ]}
        rows={attachments}
      />
    </section>
  )
}

/**
 * Links that end at a switch. Links with another or an unknown destination go in the first free
 * column.
 */
function legsAt(
  { legs }: Attachment,
  switches: readonly string[],
  index: number,
): readonly FabricLink[] {
  const of = (name: string | undefined) => legs.filter(({ at }) => at === name)
  const isFree = (name: string) => of(name).length === 0
  if (!isFree(switches[index]!)) return of(switches[index])

  const others = legs.filter(({ at }) => at === undefined || !switches.includes(at))
  return switches.findIndex(isFree) === index ? others : []
}

function Name({ of: { host, isOnline, name } }: { readonly of: Attachment }) {
  return (
    <a href={routeHref('hosts', host)} title={`${host}, ${name}${isOnline ? '' : ', offline'}`}>
      {!isOnline && <Glyph tone="off" label="offline" />}
      {host} <span class="faint">{name}</span>
    </a>
  )
}

function Cell({ legs, of }: { readonly of: Attachment; readonly legs: readonly FabricLink[] }) {
  if (legs.length === 0) {
    return of.problem ? <span class="state bad">no link</span> : <span class="faint">–</span>
  }

  return (
    <>
      {legs.map((leg) => (
        <LegText
          key={leg.link}
          of={leg}
          isBad={of.isOnline && Boolean(leg.problem ?? of.problem)}
        />
      ))}
    </>
  )
}

function LegText({ isBad, of }: { readonly of: FabricLink; readonly isBad: boolean }) {
  const { at, because, link, port, speedMbps, problem } = of
  const known = [
    link,
    speedMbps && formatLinkSpeed(speedMbps),
    at && `to ${at} ${port}`,
    problem,
    because,
  ]

  return (
    <span class={`leg state ${isBad ? 'bad' : 'ok'}`} title={known.filter(Boolean).join(', ')}>
      {isBad && <Glyph tone="bad" />}
      <span>
        {problem ?? port ?? 'not known'} <i>{link}</i>
      </span>
    </span>
  )
}
