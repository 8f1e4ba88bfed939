/**
 * What agents make on their hosts beside volumes. A new kind is a room with a `HostKind`, and its
 * name in `KINDS`; kinds that are made as a whole are a room with a `HostRoom`, and in `ROOMS`.
 */
import { bridges } from '../networks/bridges/index.ts'
import { networks } from '../networks/ovn/index.ts'
import {
  type CreateMaker,
  type HostKind,
  type HostRoom,
  type MakerHost,
  oneByOne,
  type RoomHost,
  type StartMaking,
} from '../reconcile/index.ts'
import { images } from '../storage/images/index.ts'
import { machines } from '../vms/index.ts'
import { metadata } from '../vms/metadata/index.ts'

const KINDS: readonly HostKind[] = [bridges]
const ROOMS: readonly HostRoom[] = [networks, images, machines, metadata]

/** The makers of a real host. */
export function makersOf(host: MakerHost): readonly CreateMaker[] {
  return KINDS.map((kind) => (onNews) => kind.create(host, onNews))
}

/** Everything that makes things on a real host. */
export function makingOf(host: RoomHost): readonly StartMaking[] {
  return [...makersOf(host).map(oneByOne), ...ROOMS.map((room) => room.start(host))]
}

/**
 * The makers of a host that does not exist, with links of these names. What they made outlives the
 * agents that use them.
 */
export function simulatedMakers(links: readonly string[]): readonly CreateMaker[] {
  return KINDS.map((kind) => {
    const maker = kind.simulate({ links })
    return () => maker
  })
}

/** Everything that makes things on a host that does not exist. */
export function simulatedMaking(host: {
  readonly node: string
  readonly links: readonly string[]
}): readonly StartMaking[] {
  return [...simulatedMakers(host.links).map(oneByOne), ...ROOMS.map((room) => room.simulate(host))]
}
