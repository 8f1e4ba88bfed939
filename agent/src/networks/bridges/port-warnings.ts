/** Finds problems with ports that Open vSwitch has accepted but that do not work as specified. */
import { commonSwitch, type LinkNeighbour } from '@keelson/shared/model'
import type { SwitchLink, SwitchPort } from './switch.ts'

/** The ports at the other ends of the cables, by link, as far as they are known. */
export type Cabling = ReadonlyMap<string, readonly LinkNeighbour[]>

/** A deviation from the port's spec. */
export interface PortWarning {
  readonly message: string
  /** No packet gets through the port. It may pass: links and LACP take some time to come up. */
  readonly isDead: boolean
}

/** A port's warnings, most severe first. */
export function findPortWarnings(port: SwitchPort, cabling: Cabling): readonly PortWarning[] {
  const remark = (message: string) => ({ message, isDead: false })
  return [
    ...(port.links.length > 1 ? bondRemarks(port, cabling) : []),
    ...port.links
      .filter(({ mtuBytes, wantedMtuBytes }) => (mtuBytes ?? Infinity) < (wantedMtuBytes ?? 0))
      .map(({ mtuBytes, name, wantedMtuBytes }) =>
        remark(`${name} has MTU ${mtuBytes}, not ${wantedMtuBytes}`),
      ),
  ]
}

function bondRemarks({ lacp, links, name }: SwitchPort, cabling: Cabling): readonly PortWarning[] {
  const usesLacp = lacp === 'active' || lacp === 'passive'
  const down = links.filter((link) => link.isDown || !link.hasCarrier)
  const up = links.filter((link) => !down.includes(link))
  const alone = usesLacp ? up.filter(({ isAgreed }) => !isAgreed) : []
  const isDead = alone.length === up.length
  const lacks = [
    down.length > 0 && `${namesOf(down)} ${down.length > 1 ? 'are' : 'is'} down`,
    alone.length > 0 && `LACP negotiation has failed on ${namesOf(alone)}`,
  ].filter((one) => one !== false)

  const messages = [
    ...(lacks.length > 0
      ? [
          {
            message: `bond ${name}${isDead ? ' carries no traffic' : ''}: ${lacks.join(', ')}`,
            isDead,
          },
        ]
      : []),
    ...[speedRemark(up), switchRemark(links, cabling)].flatMap((message) =>
      message ? [{ message: `bond ${name}: ${message}`, isDead: false }] : [],
    ),
  ]

  return messages
}

function speedRemark(links: readonly SwitchLink[]): string | undefined {
  const known = links.filter(({ speedBps }) => speedBps !== undefined)
  if (new Set(known.map(({ speedBps }) => speedBps)).size < 2) return undefined

  const speeds = known.map((link) => `${link.name} has ${link.speedBps! / 1e9} Gbit/s`)
  return inOrder(speeds).join(', ')
}

/** A bond at one switch ends with it. A link that hears several neighbours says nothing. */
function switchRemark(links: readonly SwitchLink[], cabling: Cabling): string | undefined {
  const neighbours = links.map(({ name }) => cabling.get(name) ?? [])
  const only = commonSwitch(neighbours.map((heard) => (heard.length === 1 ? heard[0] : undefined)))
  return only && `all its links connect to ${only}`
}

/** The database has no order. */
function inOrder(texts: readonly string[]): readonly string[] {
  return texts.toSorted((a, b) => (a < b ? -1 : 1))
}

function namesOf(links: readonly SwitchLink[]): string {
  return inOrder(links.map(({ name }) => name)).join(' and ')
}
