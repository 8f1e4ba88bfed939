/** Prints how a node deviates from its hardware profile. */
import { NodeServiceService } from '@keelson/shared/api'
import { KeelsonError } from '@keelson/shared/errors'
import { findProfileDeviations } from '@keelson/shared/profiles'
import { renderTable } from '../../output/index.ts'
import { requireResponseField } from '../../resource/index.ts'
import type { Session } from '../../verb/index.ts'
import { decodeComparableSections } from '../node/hardware/index.ts'
import { deviationColumns } from './kind.ts'
import { readSpecs, resolveProfileInheritance } from './read.ts'

/** Prints a node's deviations from its profile. Throws FAILED_PRECONDITION if it has no profile. */
export async function printDeviations(session: Session, name: string): Promise<void> {
  const client = await session.client()
  const { getNode, getNodeHardware } = NodeServiceService
  const [{ node }, { hardware }, specs] = await Promise.all([
    client.call(getNode, { name }),
    client.call(getNodeHardware, { node: name, sections: [] }),
    readSpecs(client),
  ])

  const profile = node?.spec?.profile ?? ''
  if (profile === '') {
    throw new KeelsonError('FAILED_PRECONDITION', `node "${name}" has no profile`, {
      details: [`keelson profile explain ${name} tells which it matches`],
    })
  }

  const sections = decodeComparableSections(
    requireResponseField(hardware, `hardware of node "${name}"`),
  )

  const found = findProfileDeviations(resolveProfileInheritance(specs, profile), sections)
  await session.print({
    json: { profile, differences: found },
    names: found.map(({ fact }) => fact),
    human: ({ headers, paint }) =>
      found.length === 0
        ? `${name} conforms to profile ${profile}\n`
        : renderTable(deviationColumns, found, { headers, paint, wide: false }),
  })
}
