/** Clients that make bridges on hosts, change and delete them, and what must have come of it. */
import { DEVICES } from './host.ts'
import { type Expectations, request } from './request.ts'
import type { World } from './world.ts'

const ACTOR = 'user/sim'

/** One thing a client does with its bridges; `mine` are those it has, as "host/name". */
export async function useBridges(
  world: World,
  expectations: Expectations,
  fresh: string,
  mine: readonly string[],
): Promise<void> {
  const { hosts, rng } = world
  const id = mine[Math.floor(rng.next() * mine.length)]
  const dice = rng.next()
  const ports = DEVICES.slice(1).filter(() => rng.next() < 0.3)
  if (id === undefined || dice < 0.4) {
    const node = hosts[Math.floor(rng.next() * hosts.length)]!.name
    const spec = { node, ports, datapath: 'System' as const }
    const created = await request(world, ({ admission }) =>
      admission.plain('CreateBridge', ACTOR, { name: fresh, labels: {}, spec }),
    )

    const name = `${node}/${fresh}`
    if (created) expectations.set(name, { kind: 'bridge', name, state: 'present', sizeBytes: 0 })
    return
  }

  const [node = '', name = ''] = id.split('/')
  if (dice < 0.7) {
    const spec = { node, ports, datapath: rng.next() < 0.5 ? 'System' : 'Userspace' } as const
    await request(world, ({ admission }) =>
      admission.plain('UpdateBridge', ACTOR, { name, spec, expectedResourceVersion: 0 }),
    )

    return
  }

  if (
    await request(world, ({ admission }) => admission.plain('DeleteBridge', ACTOR, { name, node }))
  ) {
    expectations.get(id)!.state = 'deleted'
  }
}

/** The name of a bridge, then its ports: those of a bridge have no order. */
function inOrder(bridge: string): string {
  const [name, ...ports] = bridge.split(' ')
  return [name, ...ports.sort()].join(' ')
}

/** Every host has the bridges that the state says, as it says, and no others. */
export async function checkBridges(world: World): Promise<string[]> {
  const table = world.coordinator()!().pipeline.state.table('ovsBridge')
  const problems: string[] = []
  for (const host of world.hosts) {
    const there = (await host.bridges()).map(inOrder).toSorted()
    const wanted = table.idsWithPrefix(`${host.name}/`).map((id) => {
      const { spec, status } = table.get(id)!
      if (status.phase !== 'Ready') problems.push(`${id} is ${status.phase}: ${status.message}`)
      return inOrder([id.split('/')[1], ...spec.ports].join(' '))
    })
    if (there.join() !== wanted.toSorted().join()) {
      problems.push(`${host.name} has bridges ${there}; wanted are ${wanted}`)
    }
  }

  return problems
}
