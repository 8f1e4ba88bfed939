/** Groups the copies that nodes have found by volume, compares them, and chooses one. Pure. */

import { KeelsonError } from '@keelson/shared/errors'
import type { CopyAge, ForeignCopy, ForeignVolume, FoundCopy, Volume } from '@keelson/shared/model'
import type { StateView } from '../../../state/index.ts'
import { refuseInvalid, refuseOccupied, refusePrecondition } from '../../common/refuse.ts'
import { DATA_FOREIGN, hasCondition } from '../replica/conditions.ts'

/** On an adopted volume, the UID of the foreign volume. */
export const ADOPTED_FROM_LABEL = 'keelson.io/adopted-from'

/** A found copy and its place. */
export interface LocatedCopy extends FoundCopy {
  readonly node: string
  readonly pool: string
}

const AGE_ORDER: readonly CopyAge[] = ['Newest', 'Undecided', 'Older', 'Inconsistent']

/** Whether a restore has parted the record from its data, so that an adoption may fill it. */
export function awaitsAdoption(volume: Volume): boolean {
  return hasCondition(volume, DATA_FOREIGN) && volume.meta.deletionRequestedAt === undefined
}

/** The foreign volumes in the order of their names, each with its best copy first. */
export function foreignVolumesOf(state: StateView, found: readonly LocatedCopy[]): ForeignVolume[] {
  const adopted = new Map(
    [...state.volumes.values()]
      .filter(({ meta }) => meta.deletionRequestedAt === undefined)
      .map(({ meta }) => [meta.labels[ADOPTED_FROM_LABEL], meta.name]),
  )

  const emptied = [...state.volumes.values()].filter(awaitsAdoption).map(({ meta }) => meta)
  const volumes = [...Map.groupBy(found, ({ uid }) => uid)].map(([uid, copies]) => ({
    uid,
    name: copies[0]!.name,
    ...compareCopies(copies, state.nodeIndex.volumeByUid(uid)),
    adoptedAs: adopted.get(uid) ?? '',
    // Not by name, which a volume of another tenant or purpose may have had since.
    formerVolume: emptied.find((meta) => meta.uid === uid)?.name ?? '',
  }))

  return volumes.sort((a, b) => a.name.localeCompare(b.name) || a.uid.localeCompare(b.uid))
}

/** Compares as DRBD does when replicas connect. `owner` is a recorded volume with this content. */
export function compareCopies(
  found: readonly LocatedCopy[],
  owner?: string,
): Pick<ForeignVolume, 'copies' | 'doubt'> {
  const consistent = found.filter(({ generation }) => generation?.consistent ?? true)
  const isSuperseded = (copy: LocatedCopy): boolean =>
    consistent.some((other) => follows(other, copy) && !follows(copy, other))

  const latest = consistent.filter((copy) => !copy.generation?.outdated && !isSuperseded(copy))
  const doubt = latest.length > 0 ? findDoubt(found, latest, owner) : ''

  const ageOf = (copy: LocatedCopy): CopyAge => {
    if (!consistent.includes(copy)) return 'Inconsistent'
    if (!latest.includes(copy)) return 'Older'
    return doubt === '' ? 'Newest' : 'Undecided'
  }

  // A Primary can have writes that were on their way to its peers.
  const rank = (copy: LocatedCopy): number =>
    2 * AGE_ORDER.indexOf(ageOf(copy)) + Number(!copy.generation?.wasPrimary)

  const sorted = found.toSorted((a, b) => rank(a) - rank(b) || a.node.localeCompare(b.node))
  return { copies: sorted.map((copy) => present(copy, ageOf(copy))), doubt }
}

function follows({ generation }: LocatedCopy, earlier: LocatedCopy): boolean {
  return generation?.ancestors.includes(earlier.generation?.current ?? '') ?? false
}

/** Why the `latest` of the found copies may still lack writes; empty if they cannot. */
function findDoubt(
  found: readonly LocatedCopy[],
  latest: readonly LocatedCopy[],
  owner: string | undefined,
): string {
  if (owner !== undefined) return `volume "${owner}" has other replicas of this data`

  // Copies without metadata cannot be compared, so each counts as a generation of its own.
  const generations = new Set(latest.map(({ generation, node }) => generation?.current ?? node))
  if (generations.size > 1) return 'the copies have diverged, or cannot be compared'

  if (found.some((copy) => latest.some((one) => follows(copy, one)))) {
    return 'an inconsistent copy was receiving later writes'
  }

  const replicas = Math.max(...latest.map(({ generation }) => generation?.replicas ?? 1))
  return found.length < replicas ? `only ${found.length} of ${replicas} replicas were found` : ''
}

function present(copy: LocatedCopy, age: CopyAge): ForeignCopy {
  const { allocatedBytes, generation, holder, node, pool, sizeBytes, snapshots } = copy
  const current = generation?.current ?? ''
  return { node, pool, sizeBytes, allocatedBytes, age, generation: current, snapshots, holder }
}

/** Finds a volume by UID or name. `problems` say where the search has failed. Raises NOT_FOUND. */
export function findForeignVolume(
  volumes: readonly ForeignVolume[],
  source: string,
  problems: readonly string[],
): ForeignVolume {
  const [volume, ...others] = volumes.filter(({ name, uid }) => [name, uid].includes(source))
  if (!volume) {
    throw new KeelsonError('NOT_FOUND', `no node has a foreign volume "${source}"`, {
      details: [...problems, 'keelson volume foreign list'],
    })
  }

  if (others.length === 0) return volume

  const uids = [volume, ...others].map(({ uid }) => uid).join(', ')
  refuseInvalid(`several foreign volumes are called "${source}"; name one by its UID: ${uids}`)
}

/** What the operator has said about the copies. */
export interface CopyChoice {
  /** Empty for no choice. */
  readonly node: string
  readonly force: boolean
}

/** The copy to adopt. Raises FAILED_PRECONDITION if it may lack writes without consent. */
export function chooseCopyToAdopt(volume: ForeignVolume, { force, node }: CopyChoice): ForeignCopy {
  const { doubt, name } = volume
  const copy = copiesOn(volume, node)[0]!
  if (node === '' && copy.age !== 'Newest') {
    refusePrecondition(
      `no copy of "${name}" is known to be the newest: ${doubt || 'all are older or inconsistent'}`,
      'adopt the pools of its other nodes first, or choose a copy with --node',
    )
  }

  if (force) return copy

  if (copy.age === 'Older' || copy.age === 'Inconsistent') {
    refusePrecondition(
      `the copy of "${name}" on ${node} is ${copy.age.toLowerCase()}`,
      'choose another copy, or pass --force',
    )
  }

  refuseHeld(volume, 'stop its guest first, or pass --force for a copy without the later writes')
  return copy
}

/** The copies to delete. Raises FAILED_PRECONDITION if data would be lost without consent. */
export function chooseCopiesToDelete(
  state: StateView,
  volume: ForeignVolume,
  { force, node }: CopyChoice,
): readonly ForeignCopy[] {
  const { adoptedAs, doubt, name } = volume
  const copies = copiesOn(volume, node)

  // A guest on one node also writes to the copies on the others.
  refuseHeld(volume, 'stop its guest first')
  if (force) return copies

  const isAdopted = state.volumes.get(adoptedAs)?.status.phase === 'Ready'
  if (!isAdopted) {
    refusePrecondition(
      `no Ready volume has been adopted from "${name}"`,
      `keelson volume adopt ${name}, or pass --force to give up its data`,
    )
  }

  if (doubt !== '') {
    refusePrecondition(
      `"${name}" may have writes that volume "${adoptedAs}" lacks: ${doubt}`,
      'pass --force to give them up',
    )
  }

  return copies
}

function copiesOn({ copies, name }: ForeignVolume, node: string): readonly ForeignCopy[] {
  const chosen = copies.filter((copy) => node === '' || copy.node === node)
  if (chosen.length > 0) return chosen
  throw new KeelsonError('NOT_FOUND', `node "${node}" has no copy of "${name}"`)
}

function refuseHeld({ copies, name }: ForeignVolume, remedy: string): void {
  const held = copies.find(({ holder }) => holder !== '')
  if (held) refuseOccupied(`"${name}" is in use on ${held.node}: ${held.holder}`, remedy)
}
