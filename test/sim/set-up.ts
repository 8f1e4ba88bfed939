/** Turns a new world into a cluster whose nodes have one pool each. */
import { createJoinTokenCommand, createPoolCommand } from '@keelson/coordinator/kinds'
import { TOKEN_HASH, TOKEN_ID } from './host.ts'
import { request } from './request.ts'
import type { World } from './world.ts'

/** Starts the coordinator and enrolls all nodes. The clock must run meanwhile. */
export async function setUpWorld(world: World): Promise<void> {
  await world.startCoordinator()
  await request(world, ({ admission }) =>
    createJoinTokenCommand(
      admission,
      'user/sim',
      { id: TOKEN_ID, secretHash: TOKEN_HASH },
      { validForMs: 3_600_000, uses: 0, node: '' },
    ),
  )

  // Short enough that nodes which return after a minute have been replaced too.
  const settings = { healAfterMs: 15_000, healMaximumOfflinePercent: 50 }
  await request(world, ({ admission }) =>
    admission.plain('UpdateReplicationSettings', 'user/sim', { settings }),
  )

  for (const host of world.hosts) {
    await request(world, ({ admission }) => host.enrollment(admission))
    host.start()
    await request(world, ({ admission }) =>
      createPoolCommand(
        admission,
        'user/sim',
        { name: 'local', labels: {}, dryRun: false },
        { node: host.name, kind: 'FILE_THIN', path: '/pool', overcommitPercent: 1000 },
      ),
    )
  }
}
