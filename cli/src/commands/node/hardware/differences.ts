/** Prints the hardware differences between two nodes, or between a node and its earlier state. */
import { NodeServiceService } from '@keelson/shared/api'
import { sectionTimelineCodec } from '@keelson/shared/codec'
import { KeelsonError } from '@keelson/shared/errors'
import {
  listHardwareParts,
  type PartDifference,
  type Parts,
  partDifferences,
  partsAt,
} from '@keelson/shared/model'
import { type Column, renderTable, timestamp } from '../../../output/index.ts'
import { requireResponseField } from '../../../resource/index.ts'
import { parsePastTime, type Session } from '../../../verb/index.ts'
import { decodeComparableSections } from './compare.ts'

/** Two lists of parts with their names, and what to say if they are equal. */
interface Comparison {
  readonly here: readonly [name: string, parts: Parts]
  readonly there: readonly [name: string, parts: Parts]
  readonly alike: string
}

/**
 * Prints the differences between a node and `other`: a node, or a time such as "@yesterday". Omits
 * serial numbers, addresses and names, which always differ.
 */
export async function printDifferences(
  session: Session,
  sections: readonly string[],
  node: string,
  other: string,
): Promise<void> {
  const { alike, here, there } = other.startsWith('@')
    ? await thenAndNow(session, sections, node, other.slice(1))
    : await twoNodes(session, sections, node, other)

  const found = partDifferences(here[1], there[1])
  const columns: Column<PartDifference>[] = [
    { title: 'PART', cell: ({ part }) => part },
    { title: here[0].toUpperCase(), cell: (one) => one.here },
    { title: there[0].toUpperCase(), cell: (one) => one.there },
  ]

  const json = found.map((one) => ({
    part: one.part,
    [here[0]]: one.here,
    [there[0]]: one.there,
  }))

  await session.print({
    json: { differences: json },
    names: found.map(({ part }) => part),
    human: ({ headers, paint }) =>
      found.length === 0
        ? `${alike}\n`
        : renderTable(columns, found, { headers, paint, wide: false }),
  })
}

async function twoNodes(
  session: Session,
  sections: readonly string[],
  here: string,
  there: string,
): Promise<Comparison> {
  const client = await session.client()

  const read = async (node: string) => {
    const request = { node, sections: [...sections] }
    const { hardware } = await client.call(NodeServiceService.getNodeHardware, request)
    return listHardwareParts(
      decodeComparableSections(requireResponseField(hardware, `hardware of node "${node}"`)),
    )
  }

  const [own, other] = await Promise.all([read(here), read(there)])
  return {
    here: [here, own],
    there: [there, other],
    alike: `${here} and ${there} have the same hardware`,
  }
}

async function thenAndNow(
  session: Session,
  sections: readonly string[],
  node: string,
  moment: string,
): Promise<Comparison> {
  const now = session.terminal.clock.now()
  const at = parsePastTime(moment, now)
  const client = await session.client()
  const response = await client.call(NodeServiceService.getHardwareHistory, {
    node,
    sections: [...sections],
    since: new Date(at),
  })

  const all = response.sections.map((one) => sectionTimelineCodec.read(one, 'section'))
  const known = all.filter(({ since }) => since <= at)
  const then = timestamp(new Date(at))
  if (known.length === 0) {
    const since = Math.min(...all.map((one) => one.since))
    const details = all.length > 0 ? [`its history starts at ${timestamp(new Date(since))}`] : []
    throw new KeelsonError('NOT_FOUND', `node "${node}" has no hardware history for ${then}`, {
      details,
    })
  }

  for (const { section, since } of all.filter((one) => !known.includes(one))) {
    session.progress.note(`skipped ${section}: its history starts at ${timestamp(new Date(since))}`)
  }

  return {
    here: ['then', partsAt(known, at)],
    there: ['now', partsAt(known, now)],
    alike: `the hardware of ${node} is the same as at ${then}`,
  }
}
